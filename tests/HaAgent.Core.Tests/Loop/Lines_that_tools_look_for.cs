using HaAgent.Core.Cluster;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Tests.Loop;

public class Lines_that_tools_look_for
{
    private static readonly Decision Wait = new Decision.Wait(new(ReasonId.Steady));

    private readonly Lines _lines = new();
    private readonly KnownLines _known;

    public Lines_that_tools_look_for() => _known = new(_lines);

    [Fact]
    public void Tell_once_that_the_store_cannot_be_reached()
    {
        _known.Write(Given.Primary().StoreSilent(), Wait); // not logged before the first contact
        Assert.Empty(_lines.All);
        var joined = Given.Primary().State(s => s.With(new() { HasJoined = true }));
        foreach (
            var view in (NodeView[])
                [joined, joined.Copy().StoreSilent(), joined.Copy().StoreSilent(), joined, joined.Copy().StoreSilent()]
        )
        {
            _known.Write(view, Wait);
        }

        Assert.Equal(["Error communicating with DCS", "Error communicating with DCS"], _lines.All);
    }

    [Fact]
    public void Name_the_kind_of_a_demotion()
    {
        var view = Given.Primary().Build();
        _known.Write(
            view,
            new Decision.StartJob(
                new JobSpec.StopForHandOver(new("b"), ForShutdown: false, Manual: false, DcsVersion.Absent),
                new(ReasonId.HandingOver)
            )
        );
        _known.Write(view, new Decision.Fence(view.At, new(ReasonId.AnotherLeads)));
        _known.Write(view, new Decision.Fence(view.At, new(ReasonId.AuthorityNearlyRanOut)));
        _known.Write(view, new Decision.Fence(view.At, new(ReasonId.StartTimedOut)));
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
    public void Tell_of_a_request_that_waits_and_of_one_that_is_dropped()
    {
        var view = Given
            .Primary()
            .Store(c => c with { Failover = new(new("a"), new("b"), Given.Today.AddMinutes(2), new(99)) })
            .Build();
        var awaits = new Decision.Wait(new(ReasonId.RequestAwaitsSchedule));
        _known.Write(view, awaits);
        _known.Write(view, awaits);
        _known.Write(view, new Decision.ClearFailover(new(99), new(ReasonId.RequestStale)));
        Assert.Equal(
            ["Awaiting switchover at 2026-11-21T03:02:00+00:00 (in 120 seconds)", "Cleaning up failover key"],
            _lines.All
        );
    }

    [Fact]
    public void Name_whom_this_node_leaves_the_lead_to_once_for_each_race()
    {
        NodeView race = Given
            .Replica()
            .Loss()
            .Says("c", 0x6000000, tags: t => t with { FailoverPriority = 7 })
            .Tags(t => t with { FailoverPriority = 2 });
        var ahead = new Decision.Wait(
            new(
                ReasonId.AnotherIsAhead,
                new()
                {
                    Node = new("c"),
                    Mine = Given.Here,
                    Theirs = new(0x6000000),
                }
            )
        );
        var preferred = new Decision.Wait(
            new(
                ReasonId.AnotherHasPriority,
                new()
                {
                    Node = new("c"),
                    Mine = Given.Here,
                    Theirs = Given.Here,
                }
            )
        );
        var gone = new Decision.Wait(
            new(
                ReasonId.AnotherIsAhead,
                new()
                {
                    Node = new("c"),
                    Mine = Given.Here,
                    Theirs = new(0x4000000),
                }
            )
        );
        foreach (var decision in (Decision[])[ahead, Wait, ahead, preferred, preferred, gone])
        {
            _known.Write(race, decision);
        }

        _known.Write(Given.Replica(), Wait); // the election ends
        _known.Write(race, preferred);
        const string Priority = "c has equally tolerable WAL position and priority 7, while this node has priority 2";
        Assert.Equal(["Wal position of c is ahead of my wal position", Priority, Priority], _lines.All);
    }

    private sealed class Lines : ILogger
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
