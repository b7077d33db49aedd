using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>
/// The base class of tests that run <c>haagentctl</c> or REST requests against a shared, healthy cluster.
/// </summary>
[Collection(nameof(OperatedCluster))]
public abstract class OperatorTest(OperatedCluster operated) : IAsyncLifetime
{
    protected static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<int> _held = [];

    protected TestCluster Cluster => operated.Value;
    protected string Scope => Cluster.Scope;

    /// <summary>The leader at the start of the test.</summary>
    protected AgentProcess Leader { get; private set; } = null!; // set before each test

    /// <summary>One of the two replicas at the start of the test.</summary>
    protected AgentProcess Replica { get; private set; } = null!;
    protected AgentProcess Other { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        // The previous test may have left a pending switchover.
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

        // haagentctl shows the state that the members have published, which lags behind their actual state.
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

    /// <summary>Runs <c>haagentctl</c> and asserts its exit code.</summary>
    /// <returns>The standard output, followed by the standard error.</returns>
    protected async Task<string> SaysAsync(int exitCode, params string[] words) =>
        await AnsweredAsync("", exitCode, words);

    /// <summary>Runs <c>haagentctl</c> with answers to its prompts, and asserts its exit code.</summary>
    /// <returns>The standard output, followed by the standard error.</returns>
    protected async Task<string> AnsweredAsync(string input, int exitCode, params string[] words)
    {
        var result = await Cluster.Ctl.RunAsync(words, input);
        Assert.True(
            result.ExitCode == exitCode,
            $"{string.Join(' ', words)}: exit code {result.ExitCode}\n{result.Out}{result.Err}"
        );
        return result.Out + result.Err;
    }

    /// <summary>Presses Ctrl-C and asserts that <c>haagentctl</c> aborts.</summary>
    protected static async Task InterruptAsync(Conversation talk)
    {
        talk.Interrupt();
        var result = await talk.EndAsync(Soon);
        Assert.Equal((1, "Aborted!\n"), (result.ExitCode, result.Err));
    }

    protected static void Says(string text, string said) => Assert.Contains(text, said, StringComparison.Ordinal);

    /// <summary>
    /// Suspends a PostgreSQL process until <see cref="LetGo"/> is called, which blocks any operation that waits for it.
    /// </summary>
    /// <param name="title">A part of the process title, as <c>ps</c> shows it.</param>
    protected void Hold(AgentProcess node, string title) =>
        Hold(node.PostgresProcesses().Single(p => p.Title.Contains(title, StringComparison.Ordinal)).Pid);

    /// <summary>Starts a reinitialization and suspends its <c>pg_basebackup</c> as soon as it is running.</summary>
    /// <returns>The result of <paramref name="askForCopy"/>.</returns>
    protected async Task<T> HoldCopyAsync<T>(AgentProcess node, Func<Task<T>> askForCopy)
    {
        using var checkpointer = StoppedProcess.CheckpointerOf(Leader);
        var answer = await askForCopy();
        var copying = await Eventually.YieldsAsync($"{node.Name} runs pg_basebackup", Soon, () =>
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
