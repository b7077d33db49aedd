using HaAgent.Configuration.Local;
using HaAgent.Configuration.Yaml;
using HaAgent.Features.Health.Server;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Diagnosis;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Health;

/// <summary>Reads the settings and logs for a support bundle, and masks their secrets. May block.</summary>
internal sealed class SupportFileReader(
    ServerSettings server,
    AgentOptions startupOptions,
    SettingsSource settings,
    AgentLog log
)
{
    public SupportFile[] ReadAll(LocalConfiguration local)
    {
        var postgres = new ServerFileReader(server);

        // The settings come first, so that the redactor knows their secrets when it reads the logs. The logs may also
        // contain secrets that a reload has replaced.
        var redactor = new SecretRedactor(local.Schema);
        redactor.RememberEnvironment(local.GetEnvironment());
        redactor.MaskConfiguration(startupOptions.Local.Root);
        redactor.MaskConfiguration(settings.Dynamic);
        var configuration = redactor.MaskConfiguration(local.Root);
        return
        [
            Read("haagent.yml", () => Yaml11Writer.WriteBlock(configuration)),
            Read("environment.txt", () => string.Concat(local.RecognizedVariables.Select(name => name + "\n"))),
            Read("postgresql.conf", () => postgres.DescribeSettings(redactor)),
            Read("pg_hba.conf", () => redactor.RedactText(postgres.ReadHbaRules())),
            Read("haagent.log", () => log.Recent.Render(redactor.RedactMessage)),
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
