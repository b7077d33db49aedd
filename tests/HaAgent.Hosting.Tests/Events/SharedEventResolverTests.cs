using System.Text.Json;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Events;
using HaAgent.Hosting.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Hosting.Tests.Events;

public sealed class SharedEventResolverTests
{
    private static readonly ClusterEvent Draft = EventJournalTests.CreateEvent("1", EventKinds.MemberLeft);

    [Fact]
    public async Task CopiesTheEvent_WhenLeaderHasReportedIt()
    {
        var reported = Draft with { Reason = "maintenance" };
        Assert.Equal((reported, false), await ResolveAsync(new EventPage(Cursor: 1, [reported])));
    }

    [Fact]
    public async Task ReportsTheEvent_WhenLeaderIsUnreachable() =>
        Assert.Equal((Draft, true), await ResolveAsync(leaderPage: null));

    [Fact]
    public async Task ReportsTheEvent_WhenLeaderHasMissedIt() =>
        Assert.Equal((Draft, true), await ResolveAsync(new EventPage(Cursor: 1, [])));

    [Fact]
    public async Task OnlyRecordsTheEvent_WhenLeaderKeepsNoJournal() =>
        Assert.Equal((Draft, false), await ResolveAsync(new EventPage(Cursor: 1, [], "the journal is disabled")));

    /// <summary>Resolves the event on the member b, to which the leader a always gives the same response.</summary>
    private static async Task<(ClusterEvent Event, bool IsReporter)> ResolveAsync(EventPage? leaderPage)
    {
        var clock = new FakeTimeProvider();
        (string?, PeerFailure?) response = leaderPage is null
            ? (null, PeerFailure.Refused)
            : (JsonSerializer.Serialize(leaderPage, EventJson.Default.EventPage), null);
        var resolver = new SharedEventResolver(
            new("b"),
            dataDirectory: "",
            (_, _, _) => Task.FromResult(response),
            new EventNotebook(clock),
            new RoutingProgress(clock),
            clock
        );
        var shared = new SharedEvent(Draft, [new Member { Name = new("a") }, new Member { Name = new("b") }]);
        var resolution = resolver.ResolveAsync(shared, TestContext.Current.CancellationToken);
        while (!resolution.IsCompleted)
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        return await resolution;
    }
}
