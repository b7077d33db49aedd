using System.Text.Json.Nodes;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Ctl.Settings;
using HaAgent.Ctl.Sql;
using HaAgent.Dcs.Contracts;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>Runs <c>haagentctl</c> in the test process with a fake terminal, clock, configuration and DCS.</summary>
internal sealed class InProcessCtl : ICtlSources
{
    private readonly Dictionary<string, FakeClusterDcs> _clusters = [];

    public InProcessCtl(FakeClusterDcs? cluster = null, string name = "batman")
    {
        if (cluster is not null)
        {
            _clusters[name] = cluster;
        }
    }

    public string ProgramName { get; init; } = "haagentctl";

    /// <summary>The configuration, as JSON.</summary>
    public string Configuration { get; init; } = "{}";

    /// <summary>The contents of standard input.</summary>
    public string Input { get; init; } = "";

    public Dictionary<string, string> Environment { get; init; } = [];

    /// <summary>
    /// Overrides where the settings and clusters come from. By default, a run uses <see cref="Configuration"/> and the
    /// fake clusters that were passed to this object.
    /// </summary>
    public ICtlSources? Sources { get; init; }

    /// <summary>Runs the SQL of the <c>query</c> command. By default, every query fails.</summary>
    public IQueryRunner? Sql { get; init; }

    public bool OutputIsTerminal { get; init; }

    public TimeProvider Clock { get; init; } = new FastPollingClock();

    /// <summary>Lets a test simulate Ctrl-C.</summary>
    public InterruptHandler Interrupts { get; } = new();

    public InProcessCtl WithCluster(string name, FakeClusterDcs cluster)
    {
        _clusters[name] = cluster;
        return this;
    }

    public async Task<CtlRunResult> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        using var input = new StringReader(Input);
        var host = new CtlHost(
            ProgramName,
            new Terminal(input, output, error, OutputIsTerminal),
            Clock,
            Environment.GetValueOrDefault,
            Sources ?? this,
            Sql ?? new FakeQueryRunner(),
            Interrupts
        );
        var code = await CtlProgram.RunAsync(arguments, host).WaitAsync(TestContext.Current.CancellationToken);
        return new CtlRunResult(code, output.ToString(), error.ToString());
    }

    CtlSettings ICtlSources.LoadSettings(GlobalOptions options, CtlLog log) =>
        CtlSettings.From(JsonNode.Parse(Configuration)!.AsObject(), options.Insecure);

    async Task<NamespaceListing> ICtlSources.ListClustersAsync(
        CtlSettings settings,
        CancellationToken cancellationToken
    )
    {
        var reads = _clusters.Keys.Select(async name => new NamespaceCluster(
            name,
            await ((ICtlSources)this).OpenDcs(settings, name, cancellationToken).ReadAsync()
        ));
        return new([.. await Task.WhenAll(reads)]);
    }

    ClusterDcs ICtlSources.OpenDcs(CtlSettings settings, string scope, CancellationToken cancellationToken) =>
        new(_clusters.GetValueOrDefault(scope) ?? new FakeClusterDcs(), TimeProvider.System, cancellationToken);
}

/// <summary>The exit code, stdout and stderr of a run.</summary>
internal sealed record CtlRunResult(int ExitCode, string Out, string Error);
