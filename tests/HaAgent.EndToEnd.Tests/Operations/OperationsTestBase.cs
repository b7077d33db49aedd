using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operations;

/// <summary>The base class of tests that use an <see cref="OperationsFixture"/>.</summary>
public abstract class OperationsTestBase : ClusterTestBase, IAsyncLifetime
{
    private OperationsFixture? _fixture;

    protected static ClusterOptions DefaultCluster => new() { UseWitness = false, TtlSeconds = 60 };

    protected OperationsFixture Fixture =>
        _fixture ?? throw new InvalidOperationException("The test has not started its cluster.");

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await (_fixture?.DisposeAsync() ?? ValueTask.CompletedTask);
        await DisposeAsync();
    }

    /// <summary>Starts a cluster and returns its leader. Skips an upgrade test if its programs are missing.</summary>
    /// <param name="prepare">Is called for each node before any agent starts.</param>
    protected async Task<TestNode> StartAsync(
        ClusterOptions cluster,
        OperationsOptions options,
        Action<TestNode>? prepare = null
    )
    {
        Assert.SkipWhen(options.CanUpgrade && UpgradeTarget.Find() is null, UpgradeTarget.Requirements);
        _fixture = new OperationsFixture(await PrepareAsync(cluster), options);
        foreach (var node in Cluster.Nodes)
        {
            prepare?.Invoke(node);
        }

        return await _fixture.StartAsync();
    }

    protected Task RunAsync(string command, int exitCode = 0, string expected = "") =>
        Fixture.Ctl.ExpectAsync(command, exitCode, expected);

    /// <summary>Kills the agent or the host that executes a step, as soon as the step has begun.</summary>
    /// <param name="action">The name of the step in the DCS.</param>
    protected async Task<TestNode> KillExecutorAsync(string action, bool killsHost)
    {
        var node = await WaitForStepAsync(action);
        await KillAsync(node, killsHost);
        return node;
    }

    /// <summary>Waits until a step has begun, and returns the member that executes it.</summary>
    protected async Task<TestNode> WaitForStepAsync(string action)
    {
        var name = await Eventually.FindAsync($"{action} has begun", LongTimeout * 3, async () =>
        {
            var operation = JsonNode
                .Parse((await Cluster.ReadDcsKeyAsync("haagent/operation"))?.Value ?? "{}")
                ?["last"];
            var steps = (operation?["finished"]?.AsArray() ?? [])
                .Select(entry => entry?["step"])
                .Append(operation?["current"]);
            return (string?)steps.FirstOrDefault(step => (string?)step?["action"] == action)?["member"];
        });
        return Cluster[name];
    }

    protected static async Task KillAsync(TestNode node, bool killsHost)
    {
        await (killsHost ? node.KillHostAsync() : node.KillAgentAsync());
        var work = killsHost ? Directory.GetDirectories(node.RootDirectory, "*.haagent-work") : [];
        foreach (var root in work.SelectMany(Directory.GetDirectories))
        {
            string[] directories = [root, Path.Join(root, "old"), Path.Join(root, "new")];
            LinuxProcesses.KillAll(() => [.. directories.SelectMany(LinuxProcesses.FindByWorkingDirectory)]);
        }
    }

    protected async Task AssertEverywhereAsync(string sql, string expected) =>
        Assert.All(await Fixture.QueryAllAsync(sql), actual => Assert.Equal(expected, actual));

    protected IEnumerable<string> FindFiles(string pattern) =>
        Cluster.Nodes.SelectMany(node =>
            Directory.GetFileSystemEntries(node.RootDirectory, pattern, SearchOption.AllDirectories)
        );

    protected static JsonObject Json(string text) => JsonNode.Parse(text)!.AsObject();

    /// <summary>Changes a local setting of a running member.</summary>
    protected async Task ReconfigureAsync(TestNode node, string setting, string value)
    {
        node.WriteConfiguration(node.Configuration.WithSetting(setting, value));
        await RunAsync($"reload {Cluster.Scope} {node.Name} --force");
        await TestCluster.WaitForCyclesAsync(node, 2, LongTimeout);
    }
}
