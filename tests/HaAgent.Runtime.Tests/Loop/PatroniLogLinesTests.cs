using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Runtime.Loop;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Tests.Loop;

/// <summary>Tests the log lines that have the same text as Patroni's, because monitoring tools match them.</summary>
public class PatroniLogLinesTests
{
    private static readonly Decision Wait = new Decision.Wait(new(ReasonId.Leading));

    private readonly MessageListLogger _lines = new();
    private readonly PatroniLogLines _patroniLog;

    public PatroniLogLinesTests() => _patroniLog = new(_lines);

    [Fact]
    public void LogsEachDcsOutageOnce()
    {
        // not logged before the first contact with the DCS
        _patroniLog.Write(Given.Primary().WithDcsUnavailable(), Wait);
        Assert.Empty(_lines.All);
        var joined = Given.Primary().WithState(s => s.With(new() { HasJoined = true }));
        foreach (
            var view in (NodeView[])
                [
                    joined,
                    joined.Copy().WithDcsUnavailable(),
                    joined.Copy().WithDcsUnavailable(),
                    joined,
                    joined.Copy().WithDcsUnavailable(),
                ]
        )
        {
            _patroniLog.Write(view, Wait);
        }

        Assert.Equal(["Error communicating with DCS", "Error communicating with DCS"], _lines.All);
    }

    [Fact]
    public void LogsDemotionMode()
    {
        var view = Given.Primary().Build();
        _patroniLog.Write(
            view,
            new Decision.StartJob(
                new JobSpec.StopForHandover(new("b"), ForShutdown: false, IsManualFailover: false, DcsVersion.Absent),
                new(ReasonId.SwitchoverStoppingPrimary)
            )
        );
        _patroniLog.Write(view, new Decision.Fence(view.At, new(ReasonId.LockHeldByOtherMember)));
        _patroniLog.Write(view, new Decision.Fence(view.At, new(ReasonId.LeaseAboutToExpire)));
        _patroniLog.Write(view, new Decision.Fence(view.At, new(ReasonId.StartTimedOut)));
        Assert.Equal(
            [
                "Demoting self (graceful)",
                "Demoting self (immediate-nolock)",
                "Demoting self (offline)",
                "Demoting self (immediate)",
            ],
            _lines.All
        );
    }

    [Fact]
    public void LogsScheduledAndClearedRequests()
    {
        var view = Given
            .Primary()
            .WithCluster(c => c with { Failover = new(new("a"), new("b"), Given.Today.AddMinutes(2), new(99)) })
            .Build();
        var awaits = new Decision.Wait(new(ReasonId.RequestAwaitsSchedule));
        _patroniLog.Write(view, awaits);
        _patroniLog.Write(view, awaits);
        _patroniLog.Write(view, new Decision.ClearFailoverRequest(new(99), new(ReasonId.RequestOverdue)));
        Assert.Equal(
            ["Awaiting switchover at 2026-11-21T03:02:00+00:00 (in 120 seconds)", "Cleaning up failover key"],
            _lines.All
        );
    }

    [Fact]
    public void LogsBetterCandidateOncePerElection()
    {
        NodeView election = Given
            .Replica()
            .WithLeaderLost()
            .WithPeer("c", 0x6000000, tags: t => t with { FailoverPriority = 7 })
            .WithTags(t => t with { FailoverPriority = 2 });
        var ahead = new Decision.Wait(
            new(
                ReasonId.PeerIsAhead,
                new()
                {
                    Node = new("c"),
                    LocalLsn = Given.DefaultLsn,
                    OtherLsn = new(0x6000000),
                }
            )
        );
        var preferred = new Decision.Wait(
            new(
                ReasonId.PeerHasHigherPriority,
                new()
                {
                    Node = new("c"),
                    LocalLsn = Given.DefaultLsn,
                    OtherLsn = Given.DefaultLsn,
                }
            )
        );
        var behind = new Decision.Wait(
            new(
                ReasonId.PeerIsAhead,
                new()
                {
                    Node = new("c"),
                    LocalLsn = Given.DefaultLsn,
                    OtherLsn = new(0x4000000),
                }
            )
        );
        foreach (var decision in (Decision[])[ahead, Wait, ahead, preferred, preferred, behind])
        {
            _patroniLog.Write(election, decision);
        }

        _patroniLog.Write(Given.Replica(), Wait); // the election ends
        _patroniLog.Write(election, preferred);
        const string Priority = "c has equally tolerable WAL position and priority 7, while this node has priority 2";
        Assert.Equal(["Wal position of c is ahead of my wal position", Priority, Priority], _lines.All);
    }

    private sealed class MessageListLogger : ILogger
    {
        public List<string> All { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => All.Add(formatter(state, exception));
    }
}
