using System.Collections.Immutable;
using HaAgent.Diagnostics.Events;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;
using HaAgent.Platform.Threading;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>Polls one member for its status and its events, and keeps the last results.</summary>
/// <remarks>Only the loop of <see cref="ClusterMonitor"/> calls this class.</remarks>
internal sealed class MemberPoller(Member member, MemberClient client, TimeProvider clock)
{
    /// <summary>The number of events that the page keeps of each member, and shows of the whole cluster.</summary>
    private const int MaxEvents = 200;

    /// <summary>The number of leader changes that stay, however many other events follow them.</summary>
    private const int MaxLeaderChanges = 20;

    /// <summary>How long a snapshot waits for a member that has a recent report.</summary>
    private static readonly TimeSpan MaxSnapshotDelay = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan MaxReportAge = MemberReport.Timeout + TimeSpan.FromSeconds(3);

    private Task _poll = Task.CompletedTask;
    private long? _cursor;
    private volatile PolledReport? _latest;
    private volatile EventPage _journal = new(Cursor: 0, []);

    /// <summary>The member key as it was last seen.</summary>
    public Member Member { get; private set; } = member;

    /// <summary>When the member was last part of the cluster.</summary>
    public Instant LastListedAt { get; private set; }

    /// <summary>The member's newest events. The instance is replaced only when they change.</summary>
    public EventPage Journal => _journal;

    /// <summary>Merges journals, and keeps the newest events and the newest leader changes, oldest first.</summary>
    public static ImmutableArray<ClusterEvent> MergeNewest(IEnumerable<EventPage> pages)
    {
        var events = EventPage.Merge(pages);
        var changes = events.Where(entry => entry.Kind == EventKinds.LeaderChange).TakeLast(MaxLeaderChanges);
        return
        [
            .. changes.Concat(events.TakeLast(MaxEvents)).DistinctBy(entry => entry.Id).OrderBy(entry => entry.Time),
        ];
    }

    public void NoteListed(Member current)
    {
        Member = current;
        LastListedAt = Instant.Now(clock);
    }

    /// <summary>
    /// Starts a poll unless one is in progress. If there is a recent report, waits only briefly, so that a lost host
    /// does not delay the news of its replacement.
    /// </summary>
    public async Task<MemberReport> RefreshAsync(Member current, CancellationToken cancellationToken)
    {
        NoteListed(current);
        var hasRecentReport = _latest is { } latest && LastListedAt - latest.ReceivedAt < MaxReportAge;
        if (_poll.IsCompleted)
        {
            await _poll; // Reports a bug in the previous poll.
            _poll = PollAsync(current).Observe("polling a member for the web page");
        }

        var maxDelay = hasRecentReport ? MaxSnapshotDelay : Timeout.InfiniteTimeSpan;
        await _poll
            .WaitAsync(maxDelay, clock, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return _latest is { } last
            ? last.Report.AgedBy(Instant.Now(clock) - last.ReceivedAt)
            : MemberReport.Unreachable(current.Name, "it was not polled");
    }

    private async Task PollAsync(Member current)
    {
        var response = await client.GetAsync(current, "why", MemberReport.Timeout, CancellationToken.None);
        var report = MemberReport.FromReply(current.Name, response.Status, response.Text);
        _latest = new(report, Instant.Now(clock));
        if (report is { Error: null, IsPatroni: false })
        {
            await ReadNewEventsAsync(current);
            return;
        }

        // The member may come back with another journal.
        _cursor = null;
    }

    private async Task ReadNewEventsAsync(Member current)
    {
        var after = _cursor is { } cursor ? $"&after={cursor}" : "";
        var page = await ReadEventsAsync(current, $"limit={MaxEvents}{after}");
        if (page is { Events.Length: MaxEvents })
        {
            // The limit may have cut off leader changes. If they cannot be read, the next poll repeats both requests.
            var changes = await ReadEventsAsync(current, $"kind={EventKinds.LeaderChange}&limit={MaxLeaderChanges}");
            page = changes is null ? null : page with { Events = changes.Events.AddRange(page.Events) };
        }

        _cursor = page?.Cursor;
        if (page is not null && (!page.Events.IsEmpty || page.Problem != _journal.Problem))
        {
            _journal = page with { Events = MergeNewest([page, _journal]) };
        }
    }

    private async Task<EventPage?> ReadEventsAsync(Member current, string query)
    {
        var endpoint = $"{EventPage.Path}?{query}";
        var answer = await client.GetAsync(current, endpoint, MemberReport.Timeout, CancellationToken.None);
        return EventPage.Parse(answer.Text);
    }

    private sealed record PolledReport(MemberReport Report, Instant ReceivedAt);
}
