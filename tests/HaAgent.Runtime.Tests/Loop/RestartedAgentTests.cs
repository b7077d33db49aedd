using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Loop;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;
using HaAgent.Runtime.Threading;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Runtime.Tests.Loop;

/// <summary>Runs the HA loop with a primary that the previous agent process left running.</summary>
public class RestartedAgentTests
{
    private static readonly TimeProvider Clock = TimeProvider.System;
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(1);

    /// <summary>A timeout that is much longer than any test, so it cannot be the cause of a fence.</summary>
    private static readonly TimeSpan LongTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan DefaultTimeLimit = TimeSpan.FromMinutes(1);

    /// <summary>A fast shutdown begins this long before the lease guard's deadline.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

    [Fact]
    public void FencesAfterRetryTimeout_WithoutInheritedDeadline()
    {
        var startedAt = Instant.Now(Clock);
        var fencedAt = Run(isDcsUnavailable: true, inheritedDeadline: null, retryTimeout: ShortTimeout);
        Assert.True(fencedAt >= startedAt + ShortTimeout - Margin, $"fenced {fencedAt - startedAt} after the start");
    }

    [Fact]
    public void FencesAtInheritedDeadline()
    {
        var deadline = Instant.Now(Clock) + ShortTimeout;
        var fencedAt = Run(isDcsUnavailable: true, deadline, retryTimeout: LongTimeout);
        Assert.True(fencedAt >= deadline - Margin, $"fenced {deadline - fencedAt} before its deadline");
    }

    [Fact]
    public void FencesImmediately_WhenInheritedDeadlineHasPassed() =>
        Assert.NotNull(Run(isDcsUnavailable: true, Instant.Now(Clock) - ShortTimeout, retryTimeout: LongTimeout));

    [Fact]
    public void FencesImmediately_WhenDcsRefusesLease() =>
        Assert.NotNull(Run(isDcsUnavailable: false, inheritedDeadline: null, retryTimeout: LongTimeout));

    [Fact]
    public void KeepsPrimaryUntilDeadline() =>
        Assert.Null(
            Run(isDcsUnavailable: true, inheritedDeadline: null, retryTimeout: LongTimeout, timeLimit: ShortTimeout)
        );

    /// <summary>Runs the loop until the server is fenced.</summary>
    /// <returns>When the server was signaled; null if that did not happen within the time limit.</returns>
    private static Instant? Run(
        bool isDcsUnavailable,
        Instant? inheritedDeadline,
        TimeSpan retryTimeout,
        TimeSpan? timeLimit = null
    )
    {
        var server = new FakeRunningPrimary(Clock);
        using var loop = new HaLoop(
            new HaLoopDependencies
            {
                Identity = new(new("a"), "demo", "postgres://a:5432/postgres", "http://a:8008/patroni"),
                Dcs = new RefusingDcs(isDcsUnavailable),
                Postgres = server,
                Peers = new UnreachablePeers(),
                Guard = new InheritedDeadlineGuard(inheritedDeadline),
                PromiseFile = new InMemoryPromiseFile(),
                NodeRecordFile = new InMemoryNodeRecordFile(),
                Scripts = new RecordingScripts(),
                Settings = new FixedSettings(HaSettings.Default with { RetryTimeout = retryTimeout }),
                StatusCache = new StatusCache(),
                Requests = new RequestQueue(Clock),
                Clock = Clock,
                AlarmClock = Clock,
                Random = new Random(1),
                Loggers = NullLoggerFactory.Instance,
            }
        );
        server.Changed += loop.RequestShutdown;
        using var eventLoop = new LoopContext();
        Instant? fencedAt = null;
        eventLoop.Run(async () =>
        {
            var ended = loop.RunAsync();
            await Task.WhenAny(ended, Task.Delay(timeLimit ?? DefaultTimeLimit, Clock));
            fencedAt = server.StoppedAt;
            loop.RequestShutdown(); // also stops a server that is still running
            await ended;
        });
        return fencedAt;
    }
}
