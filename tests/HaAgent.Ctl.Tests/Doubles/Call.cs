using System.Text.Json.Nodes;
using HaAgent.Ctl.Settings;
using HaAgent.Ctl.Sql;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>Runs <c>haagentctl</c> in the test process with a fake terminal, clock, configuration and DCS.</summary>
internal sealed class Call : ICtlSources
{
    private readonly Dictionary<string, StoredCluster> _clusters = [];

    public Call(StoredCluster? cluster = null, string name = "batman")
    {
        if (cluster is not null)
        {
            _clusters[name] = cluster;
        }
    }

    public string Program { get; init; } = "haagentctl";

    /// <summary>The configuration, as JSON.</summary>
    public string Configuration { get; init; } = "{}";

    /// <summary>The contents of standard input.</summary>
    public string Input { get; init; } = "";

    public Dictionary<string, string> Environment { get; init; } = [];

    /// <summary>
    /// Overrides the source of settings and clusters. By default, those given to this object are used.
    /// </summary>
    public ICtlSources? Sources { get; init; }

    /// <summary>Runs the SQL of the <c>query</c> command. By default, every query fails.</summary>
    public ISqlServers? Sql { get; init; }

    public bool OnScreen { get; init; }

    public TimeProvider Clock { get; init; } = new HurriedClock();

    /// <summary>Lets a test simulate Ctrl-C.</summary>
    public Interrupts Interrupts { get; } = new();

    public Call With(string name, StoredCluster cluster)
    {
        _clusters[name] = cluster;
        return this;
    }

    public async Task<Outcome> RunAsync(params string[] words)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        using var input = new StringReader(Input);
        var host = new CtlHost(
            Program,
            new Terminal(input, output, error, OnScreen),
            Clock,
            Environment.GetValueOrDefault,
            Sources ?? this,
            Sql ?? new ScriptedSql(),
            Interrupts
        );
        var code = await CtlProgram.RunAsync(words, host).WaitAsync(TestContext.Current.CancellationToken);
        return new Outcome(code, output.ToString(), error.ToString());
    }

    CtlSettings ICtlSources.LoadSettings(GlobalOptions options, CtlLog log) =>
        CtlSettings.From(JsonNode.Parse(Configuration)!.AsObject(), options.Insecure);

    IClusterStore ICtlSources.Open(CtlSettings settings, string scope) =>
        _clusters.GetValueOrDefault(scope) ?? new StoredCluster();
}

/// <summary>The exit code, stdout and stderr of a run.</summary>
internal sealed record Outcome(int Code, string Out, string Error);
