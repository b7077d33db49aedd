using HaAgent.Configuration.Yaml;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Health.Server;
using HaAgent.Features.Routing.PgBouncer;
using HaAgent.Hosting.Extensibility;
using HaAgent.Model.Diagnosis;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Health;

/// <summary>Serves the requests of <c>haagentctl doctor</c> and of dry runs. Never involves the HA loop.</summary>
internal sealed class NodeDoctor(FeatureContext agent, CheckRunner checks, PgBouncerService? pgBouncer = null)
    : IDoctorSource
{
    private readonly BlockingProbe<ComparedParameters> _parameters = new(agent.Clock);
    private readonly BlockingProbe<SupportFile[]> _files = new(agent.Clock);

    public async Task<DiagnosisReply> DiagnoseAsync(NodeStatus status)
    {
        var (startedAt, findings) = (agent.Clock.GetUtcNow(), checks.RunAllAsync());
        var (parameters, _) = await _parameters.RunAsync(
            new PostgresDoctor(agent.Postgres.Context).ReadParametersAsync
        );
        return new(startedAt, startedAt, status.Cluster?.LeaderName.Value, await findings, parameters);
    }

    public async Task<SupportFile[]> ReadSupportFilesAsync()
    {
        var files = await _files.RunAsync(() => Task.FromResult(ReadSupportFiles()));
        return files.Value ?? [new SupportFile("the settings and logs", Content: null, files.Error)];
    }

    public async Task<SwitchoverBlockers> FindBlockersAsync(NodeStatus status)
    {
        var postgres = new PostgresDoctor(agent.Postgres.Context);
        var standbys = Task.Run(postgres.FindStandbysAsync);
        if (status.LastCluster?.LeaderName != status.Name)
        {
            return new(await Task.Run(postgres.FindReplayBlockersAsync), []) { Standbys = await standbys };
        }

        var candidates = status.LastCluster.Members.Where(member =>
            member.Name != status.Name && !member.Tags.NoFailover
        );
        var servers = ConnectionCheck.ProbeAsync(agent.Postgres, candidates);
        var tables = Task.Run(postgres.FindUnloggedTablesAsync);
        var poolers = pgBouncer is null ? [] : await pgBouncer.RehearsePauseAsync(status);
        return new([], poolers)
        {
            UnloggedTables = await tables,
            Standbys = await standbys,
            Servers = await servers,
        };
    }

    private SupportFile[] ReadSupportFiles()
    {
        var postgres = new PostgresDoctor(agent.Postgres.Context).Files;
        var local = checks.Options.Local;

        // The settings come first, so that the redactor knows their secrets when it reads the logs. The logs may also
        // contain secrets that a reload has replaced.
        var redactor = new SecretRedactor(local.Schema);
        redactor.RememberEnvironment(local.GetEnvironment());
        redactor.MaskConfiguration(agent.Options.Local.Root);
        redactor.MaskConfiguration(agent.Settings.Dynamic);
        var configuration = redactor.MaskConfiguration(local.Root);
        return
        [
            Read("haagent.yml", () => Yaml11Writer.WriteBlock(configuration)),
            Read("environment.txt", () => string.Concat(local.RecognizedVariables.Select(name => name + "\n"))),
            Read("postgresql.conf", () => postgres.DescribeSettings(redactor)),
            Read("pg_hba.conf", () => redactor.RedactText(postgres.ReadHbaRules())),
            Read("haagent.log", () => redactor.RedactText(agent.Log.Recent.Render())),
            Read("postgresql.log", () => redactor.RedactPostgresLog(postgres.ReadLog())),
        ];
    }

    private static SupportFile Read(string name, Func<string> read)
    {
        try
        {
            return new SupportFile(name, read(), Error: null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new SupportFile(name, Content: null, e.Message);
        }
    }
}
