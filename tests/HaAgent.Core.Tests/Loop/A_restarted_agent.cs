using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Loop;

/// <summary>Runs the HA loop with a primary that the previous agent process left running.</summary>
public class A_restarted_agent
{
    private static readonly TimeProvider Clock = TimeProvider.System;
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(1);

    /// <summary>A timeout so long that a fence which waited for it would not happen during the test.</summary>
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan GivesUp = TimeSpan.FromMinutes(1);

    /// <summary>A fast shutdown begins this long before the lease guard's deadline.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

    [Fact]
    public void Fences_the_primary_it_found_after_retry_timeout_when_nobody_left_a_deadline()
    {
        var began = Instant.Now(Clock);
        var fencedAt = Run(isSilent: true, predecessor: null, retryTimeout: Short);
        Assert.True(fencedAt >= began + Short - Margin, $"fenced {fencedAt - began} after the start");
    }

    [Fact]
    public void Fences_the_primary_it_found_at_the_deadline_that_its_predecessor_left()
    {
        var deadline = Instant.Now(Clock) + Short;
        var fencedAt = Run(isSilent: true, deadline, retryTimeout: Long);
        Assert.True(fencedAt >= deadline - Margin, $"fenced {deadline - fencedAt} before its deadline");
    }

    [Fact]
    public void Fences_the_primary_it_found_at_once_when_that_deadline_has_passed() =>
        Assert.NotNull(Run(isSilent: true, Instant.Now(Clock) - Short, retryTimeout: Long));

    [Fact]
    public void Fences_the_primary_it_found_at_once_when_the_store_refuses_its_lease() =>
        Assert.NotNull(Run(isSilent: false, predecessor: null, retryTimeout: Long));

    [Fact]
    public void Leaves_the_primary_it_found_alone_until_the_deadline() =>
        Assert.Null(Run(isSilent: true, predecessor: null, retryTimeout: Long, givesUp: Short));

    /// <summary>Runs the loop until the server is fenced.</summary>
    /// <returns>When the server was signaled; null if that did not happen within the time limit.</returns>
    private static Instant? Run(bool isSilent, Instant? predecessor, TimeSpan retryTimeout, TimeSpan? givesUp = null)
    {
        var server = new RunningPrimary(Clock);
        using var loop = new Agent(
            new AgentParts
            {
                Identity = new(new("a"), "demo", "postgres://a:5432/postgres", "http://a:8008/patroni", null),
                Dcs = new StoreThatConfirmsNothing(isSilent),
                Postgres = server,
                Peers = new NoPeers(),
                Guard = new GuardOfAPredecessor(predecessor),
                Promises = new PromisesInMemory(),
                Record = new NodeRecordInMemory(),
                Scripts = new ScriptsThatListen(),
                Settings = new FixedSettings(HaSettings.Default with { RetryTimeout = retryTimeout }),
                Board = new StatusBoard(),
                Mailbox = new Mailbox(Clock),
                Clock = Clock,
                Alarms = Clock,
                Random = new Random(1),
                Loggers = NullLoggerFactory.Instance,
            }
        );
        server.Changed += loop.RequestShutdown;
        using var pump = new LoopContext();
        Instant? fencedAt = null;
        pump.Run(async () =>
        {
            var ended = loop.RunAsync();
            await Task.WhenAny(ended, Task.Delay(givesUp ?? GivesUp, Clock));
            fencedAt = server.EndedAt;
            loop.RequestShutdown(); // also stops a server that is still running
            await ended;
        });
        return fencedAt;
    }
}
