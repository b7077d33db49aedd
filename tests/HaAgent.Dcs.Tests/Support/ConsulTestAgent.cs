using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Testing;

namespace HaAgent.Dcs.Tests.Support;

/// <summary>Wraps the <see cref="ConsulDcs"/> of one member for a test, and records its log.</summary>
internal sealed class ConsulTestAgent : IAsyncDisposable
{
    /// <summary>The shortest timing: the lock is guaranteed for 5 s, and the cache is confirmed every 2 s.</summary>
    public static readonly CacheTiming ShortTiming = new(
        TimeSpan.FromSeconds(5),
        TimeSpan.FromSeconds(1),
        TimeSpan.FromSeconds(2)
    );

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly MessageCollector _log = new();

    public ConsulTestAgent(string name, string scope, JsonObject section, CacheTiming? timing = null)
    {
        var options = ConsulOptions.Read(section, scope, "service", name);
        Dcs = ConsulDcs.Start(options, timing ?? CacheTiming.Default, TimeProvider.System, _log);
    }

    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static Instant Now => Instant.Now(TimeProvider.System);

    public ConsulDcs Dcs { get; }

    /// <summary>The time that each call may take.</summary>
    public TimeSpan CallTimeout { get; set; } = TimeSpan.FromSeconds(20);

    public Instant Deadline => Now + CallTimeout;

    public IReadOnlyList<string> Log => _log.Messages;

    public ClusterState State => Assert.IsType<DcsReading.Available>(Dcs.Latest).Cluster;

    public static Task WaitUntilAsync(string description, Func<bool> condition) =>
        Eventually.HoldsAsync(description, WaitTimeout, condition, Cancellation);

    public static Task WaitUntilAsync(string description, Func<Task<bool>> condition) =>
        Eventually.HoldsAsync(description, WaitTimeout, condition, Cancellation);

    public Task WaitForStateAsync(string description, Func<ClusterState, bool> condition) =>
        WaitUntilAsync(description, () => Dcs.Latest is DcsReading.Available reading && condition(reading.Cluster));

    public Task WaitForLogAsync(string text) =>
        WaitUntilAsync($"the message \"{text}\"", () => CountMessages(text) > 0);

    public int CountMessages(string text) => Log.Count(line => line.Contains(text, StringComparison.Ordinal));

    public Task<DcsReading> ReadFreshAsync() => Dcs.ReadFreshAsync(Deadline, Cancellation);

    public Task<LeaseResult> AcquireAsync() => Dcs.AcquireAsync(null, Deadline, Cancellation);

    /// <summary>Acquires the lock, and fails the test if that is refused.</summary>
    public async Task<LeaseResult> LeadAsync()
    {
        await ReadFreshAsync();
        var result = await AcquireAsync();
        Assert.True(result.Outcome == LeaseOutcome.Held, result.Detail);
        return result;
    }

    public Task<LeaseResult> RenewAsync(bool mayCreate = false) => Dcs.RenewAsync(mayCreate, Deadline, Cancellation);

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected) => Dcs.ReclaimAsync(expected, Deadline, Cancellation);

    public Task<WriteOutcome> ReleaseAsync() => Dcs.ReleaseAsync(Deadline, Cancellation);

    public Task<WriteOutcome> RenewSessionAsync() => Dcs.RenewSessionAsync(Deadline, Cancellation);

    public Task<WriteOutcome> WriteMemberAsync(string json = """{"state":"running"}""") =>
        Dcs.WriteMemberAsync(json, Deadline, Cancellation);

    public Task<WriteOutcome> WriteAsync(DcsRecord record, string value, DcsVersion? expected = null) =>
        Dcs.WriteAsync(record, value, expected, Deadline, Cancellation);

    public ValueTask DisposeAsync() => Dcs.DisposeAsync();
}
