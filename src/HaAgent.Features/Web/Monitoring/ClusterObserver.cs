using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Diagnostics.Events;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>The result of one round of polls.</summary>
/// <param name="Survey">The input for dry runs. While the DCS is unavailable, it has the last known state.</param>
/// <param name="Lag">The samples of the last <see cref="ClusterObserver.HistoryLength"/>, oldest first.</param>
internal sealed record ClusterObservation(
    ClusterSnapshot Snapshot,
    ClusterSurvey Survey,
    MergedJournal Journal,
    ImmutableList<LagSample> Lag
);

/// <summary>Polls all members once, and builds an observation from their responses. Not thread-safe.</summary>
internal sealed class ClusterObserver(MonitorSources sources, MemberClient client)
{
    /// <summary>How long the page remembers the lag, and the members that have left.</summary>
    public static readonly TimeSpan HistoryLength = TimeSpan.FromMinutes(15);

    private const int MinMillisecondsBetweenSamples = 900;

    private readonly Dictionary<NodeName, MemberPoller> _pollers = [];
    private EventPage[] _mergedPages = [];
    private MergedJournal _journal = new([], []);
    private long _journalVersion;
    private ImmutableList<LagSample> _lag = [];
    private ClusterState? _lastCluster;

    public async Task<ClusterObservation> ObserveAsync(CancellationToken cancellationToken)
    {
        var current = sources.GetCluster();
        _lastCluster = current ?? _lastCluster ?? sources.Status.Latest?.LastCluster;

        // While the agent waits for the DCS at its start, its REST API does not listen.
        var isWaitingAtStart = sources.Status.Latest is null;
        var cluster = _lastCluster ?? ClusterState.Empty with { Members = isWaitingAtStart ? [] : [sources.Self] };

        // Only the published settings include the timing of the failover profile.
        var settings = sources.Status.Latest?.Settings ?? sources.Settings.Current;
        var survey = await ClusterSurvey.CollectAsync(
            sources.Identity.Scope,
            cluster,
            settings,
            member => GetPoller(member).RefreshAsync(member, cancellationToken),
            sources.Clock
        );
        var why = current is null ? ExplainWithoutDcs(survey) : ClusterExplainer.Explain(survey);

        ForgetDepartedMembers();
        var topology = new TopologyBuilder(survey).Build(_pollers.Values.Select(poller => poller.Member));
        var now = sources.Clock.GetUtcNow();
        RecordLag(topology.Select(member => (member.Name, member.ReplayLagBytes)), now);
        MergeJournals(now);

        var snapshot = new ClusterSnapshot
        {
            Version = now.ToUnixTimeMilliseconds(),
            EventsVersion = _journalVersion,
            Time = now,
            Scope = sources.Identity.Scope,
            ServedBy = sources.Identity.Name.Value,
            AgentVersion = ProductVersion.Current,
            DcsName = sources.DcsName,
            IsDcsAvailable = current is not null,
            DcsLastSeen = sources.Status.Latest?.DcsLastSeen,
            IsPaused = settings.Pause,
            ScheduledSwitchover = cluster.Failover.ScheduledAt,
            Why = why,
            Members = topology,
            Timing = DescribeTiming(settings),
            Config = MaskSecrets(cluster.Config?.Parse() ?? DynamicDocument.Parse(sources.Settings.DynamicJson)),
        };
        return new ClusterObservation(snapshot, survey, _journal, _lag);
    }

    /// <summary>
    /// Continues the history from the member keys, without a request, while no browser shows the page.
    /// </summary>
    public void ObserveKeys()
    {
        if (sources.GetCluster() is not { } cluster)
        {
            return;
        }

        _lastCluster = cluster;
        foreach (var member in cluster.Members)
        {
            GetPoller(member).NoteListed(member);
        }

        ForgetDepartedMembers();
        var lags =
            from member in cluster.Members
            where member.Name != cluster.LeaderName && member.ReplayLsn.IsKnown
            select (member.Name.Value, (long?)Math.Max(0, cluster.Status.Optime.AheadOf(member.ReplayLsn).Value));
        RecordLag(lags, sources.Clock.GetUtcNow());
    }

    private ClusterExplanation ExplainWithoutDcs(ClusterSurvey survey)
    {
        var error = $"{sources.Identity.Name} cannot reach {sources.DcsName}.";
        var why = ClusterExplainer.ExplainWithoutDcs(survey.Scope, error, survey.Reports, survey.Settings.Platform);
        return why with { Operations = [.. survey.Cluster.Operations.Describe()] };
    }

    private MemberPoller GetPoller(Member member)
    {
        if (!_pollers.TryGetValue(member.Name, out var poller))
        {
            _pollers[member.Name] = poller = new MemberPoller(member, client, sources.Clock);
        }

        return poller;
    }

    private void ForgetDepartedMembers()
    {
        var now = Instant.Now(sources.Clock);
        foreach (var (name, _) in _pollers.Where(pair => now - pair.Value.LastListedAt > HistoryLength).ToList())
        {
            _pollers.Remove(name);
        }
    }

    private void RecordLag(IEnumerable<(string Name, long? ReplayLagBytes)> members, DateTimeOffset now)
    {
        var time = now.ToUnixTimeMilliseconds();
        var oldest = (now - HistoryLength).ToUnixTimeMilliseconds();

        // Samples from the future exist after the wall clock was set back.
        _lag = _lag.RemoveAll(sample => sample.Time < oldest || sample.Time > time);
        if (_lag.IsEmpty || time - _lag[^1].Time >= MinMillisecondsBetweenSamples)
        {
            var bytes = members
                .Where(member => member.ReplayLagBytes is not null)
                .ToDictionary(member => member.Name, member => member.ReplayLagBytes.GetValueOrDefault());
            _lag = _lag.Add(new LagSample(time, bytes));
        }
    }

    private void MergeJournals(DateTimeOffset now)
    {
        var journals = _pollers.Select(pair => (Name: pair.Key, Page: pair.Value.Journal)).ToList();
        EventPage[] pages = [.. journals.Select(journal => journal.Page)];
        if (pages.SequenceEqual(_mergedPages))
        {
            return;
        }

        _mergedPages = pages;
        _journalVersion = now.ToUnixTimeMilliseconds();
        _journal = new MergedJournal(
            MemberPoller.MergeNewest(pages),
            [
                .. from journal in journals
                where journal.Page.Problem is not null
                select $"{journal.Name}: {journal.Page.Problem}",
            ]
        );
    }

    private static TimingInForce DescribeTiming(HaSettings settings) =>
        new(
            settings.Profile.Name,
            settings.Ttl.TotalSeconds,
            settings.LoopWait.TotalSeconds,
            settings.RetryTimeout.TotalSeconds
        );

    /// <summary>Returns a <see cref="JsonElement"/>, because concurrent requests must not share a JSON node.</summary>
    private static JsonElement MaskSecrets(JsonObject? config) =>
        JsonElement.Parse(JsonText.Compact(SecretMask.Apply(config ?? [])));
}
