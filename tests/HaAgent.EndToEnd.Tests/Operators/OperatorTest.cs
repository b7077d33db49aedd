using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>What an operator does with <c>haagentctl</c> on a host of a healthy cluster, and what it says to that.</summary>
[Collection(nameof(OperatedCluster))]
public abstract class OperatorTest(OperatedCluster operated) : IAsyncLifetime
{
    protected static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<int> _held = [];

    protected TestCluster Cluster => operated.Value;
    protected string Scope => Cluster.Scope;

    /// <summary>Who leads when the test begins.</summary>
    protected AgentProcess Leader { get; private set; } = null!; // set before each test

    /// <summary>One of those who follow then, and the other.</summary>
    protected AgentProcess Replica { get; private set; } = null!;
    protected AgentProcess Other { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        // The test before may have left a switchover to be carried out.
        await Eventually.HoldsAsync("no switchover is pending", Patience, async () =>
            (await Cluster.ReadStoreAsync("failover"))?.Value is not { } value
            || !(
                value.Contains("\"leader\"", StringComparison.Ordinal)
                || value.Contains("\"member\"", StringComparison.Ordinal)
            )
        );
        Leader = await Cluster.WaitForLeaderAsync(Patience);
        await Cluster.WaitForReplicasAsync(2, Patience);
        (Replica, Other) = (Cluster.Nodes.First(n => n != Leader), Cluster.Nodes.Last(n => n != Leader));

        // The tool shows what the members have told the store, which comes after what they do.
        await PublishesAsync(Replica, "streams", p => (string?)p["replication_state"] == "streaming");
        await PublishesAsync(Other, "streams", p => (string?)p["replication_state"] == "streaming");
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        LetGo();
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
        {
            Measured.KeepLogs(Cluster);
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>Runs the tool to its end.</summary>
    /// <returns>All that it said, on both streams.</returns>
    protected async Task<string> SaysAsync(int exitCode, params string[] words) =>
        await AnsweredAsync("", exitCode, words);

    /// <param name="input">What is typed, whatever is asked.</param>
    protected async Task<string> AnsweredAsync(string input, int exitCode, params string[] words)
    {
        var result = await Cluster.Ctl.RunAsync(words, input);
        Assert.True(
            result.ExitCode == exitCode,
            $"{string.Join(' ', words)}: exit code {result.ExitCode}\n{result.Out}{result.Err}"
        );
        return result.Out + result.Err;
    }

    /// <summary>Ctrl-C: the tool ends at once and says so.</summary>
    protected static async Task InterruptAsync(Conversation talk)
    {
        talk.Interrupt();
        var result = await talk.EndAsync(Soon);
        Assert.Equal((1, "Aborted!\n"), (result.ExitCode, result.Err));
    }

    protected static void Says(string text, string said) => Assert.Contains(text, said, StringComparison.Ordinal);

    /// <summary>Stops a process of the node's server, so that what waits for it lasts as long as the test wants.</summary>
    /// <param name="title">Part of what <c>ps</c> shows of it.</param>
    protected void Hold(AgentProcess node, string title) =>
        Hold(node.PostgresProcesses().Single(p => p.Title.Contains(title, StringComparison.Ordinal)).Pid);

    /// <summary>Stops the copying of a replica's data as soon as it has begun.</summary>
    /// <param name="askForCopy">Its result is returned.</param>
    protected async Task<T> HoldCopyAsync<T>(AgentProcess node, Func<Task<T>> askForCopy)
    {
        using var checkpointer = StoppedProcess.CheckpointerOf(Leader);
        var answer = await askForCopy();
        var copying = await Eventually.YieldsAsync($"{node.Name} copies", Soon, () =>
            Task.FromResult(node.ToolProcesses("pg_basebackup") is [var first, ..] ? first : null)
        );
        Hold(copying.Pid);
        return answer;
    }

    protected void Hold(int pid)
    {
        LinuxProcesses.Send(pid, Signal.Stop);
        _held.Add(pid);
    }

    protected void LetGo()
    {
        _held.ForEach(pid => LinuxProcesses.Send(pid, Signal.Continue));
        _held.Clear();
    }

    protected static Task PublishesAsync(AgentProcess node, string what, Func<JsonObject, bool> published) =>
        Eventually.HoldsAsync($"{node.Name} {what}", Patience, async () => published(await node.PublishedAsync()));

    protected static Task IsInStateAsync(AgentProcess node, string state) =>
        PublishesAsync(node, $"is {state}", p => (string?)p["state"] == state);

    protected static (int Code, string Body) Told(RestAnswer answer) => (answer.Code, answer.Body);
}
