using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Threading;
using Microsoft.Extensions.Logging;
using static HaAgent.Runtime.EarlyTakeover.HostProbeTiming;

namespace HaAgent.Runtime.EarlyTakeover;

/// <summary>
/// Collects the evidence for an early takeover: it probes hosts, and writes and answers the challenge. While the hosts
/// respond, it neither wakes the HA loop nor sends a request to the DCS.
/// </summary>
/// <param name="alarmClock">The clock for the intervals. Its timers do not use the thread pool.</param>
internal sealed partial class HostMonitor(
    IDcs dcs,
    IPeers peers,
    IServerProbe postgres,
    TimeProvider alarmClock,
    LoopServices loop
)
{
    private const string Activity = "the probe of another host";

    /// <summary>
    /// The minimum time between two challenges. If only a link is broken, a late answer to any one of them deposes a
    /// living leader, so they must be rare.
    /// </summary>
    private static readonly TimeSpan ChallengeInterval = TimeSpan.FromSeconds(5);

    private NodeView? _view;
    private Task _probing = Task.CompletedTask;
    private Task _answering = Task.CompletedTask;
    private Instant _nextChallengeAt;

    /// <summary>The probes in progress, which repeat outside of the loop for as long as they succeed.</summary>
    private (ImmutableArray<Member> Members, CancellationTokenSource Repetition)? _probes;

    private Instant Now => Instant.Now(loop.Clock);

    private DcsVersion Challenge => (dcs.Latest as DcsReading.Available)?.Cluster.ChallengeVersion ?? DcsVersion.Absent;

    /// <summary>Called at the end of each cycle of the HA loop.</summary>
    public void Update(NodeView view)
    {
        _view = view;
        StopRepeatingIfNeeded(view);
        if (view.HasLeaderKey())
        {
            StartAnswer(Challenge);
        }

        if (
            _probing.IsCompleted
            && dcs.EarlyTakeover is { } takeover
            && EarlyTakeoverPolicy.GetProbedMembers(view) is not []
        )
        {
            _probing = ProbeWhileNeededAsync(takeover);
            loop.Background.Track(_probing);
        }
    }

    private async Task ProbeWhileNeededAsync(IDcsTakeover takeover)
    {
        while (loop.Node.ExitCode is null && _view is { } view && EarlyTakeoverPolicy.GetProbedMembers(view) is not [])
        {
            var nextRoundAt = Now + Interval;
            await loop.Faults.RunAsync(Activity, () => RunRoundAsync(view, takeover));

            var isLasting = IsLasting(loop.Node.State.Suspicion?.First.StartedAt, Now, view.Settings.Ttl);
            await new WakeUp().SleepAsync(alarmClock, isLasting ? Now + SlowInterval : nextRoundAt);
        }

        loop.Node.Apply(new HostProbingStopped());
    }

    private async Task RunRoundAsync(NodeView view, IDcsTakeover takeover)
    {
        var (leader, challenge) = (view.State.Dcs.Last?.LeaderName ?? NodeName.None, Challenge);
        var members = EarlyTakeoverPolicy.GetProbedMembers(view);
        var hosts = await ProbeAsync(view, members);
        var startedAt = hosts.Max(host => host.StartedAt);

        // The probes may have run for days, and the meaning of a refusal depends on the current state of replication.
        var server = hosts.Any(host => host.Response == HostResponse.Refused)
            ? await postgres.ProbeAsync(Now + ProbeTimeout, CancellationToken.None)
            : postgres.Latest;
        view = (_view ?? view) with { Postgres = server };
        var areAlive = members
            .Zip(hosts, (member, host) => EarlyTakeoverPolicy.IsAlive(view, member.Name, host.Response))
            .ToList();
        if (areAlive.All(isAlive => isAlive == true))
        {
            _nextChallengeAt = default;
            StartAnswer(challenge);
        }

        var lost = members.Where((_, index) => areAlive[index] == false).FirstOrDefault();
        if (loop.Node.State.Suspicion is null)
        {
            if (lost is null)
            {
                return;
            }

            LogUnreachable(loop.Logger, lost.Name);
        }

        var reading = postgres.ProbeAsync(Now + ProbeTimeout, CancellationToken.None);
        var hasReadDcs = await takeover.RefreshAsync(Now + DcsTimeout, CancellationToken.None);
        var received = ((await reading).Sql as SqlReading.Answered)?.Received;
        loop.Node.ApplyAndWake(
            new HostsProbed(leader, challenge, IsReachable: lost is null, hasReadDcs, startedAt, Now)
            {
                Received = received,
            }
        );
        if (lost is not null && hasReadDcs)
        {
            await ChallengeIfDueAsync(view with { Dcs = dcs.Latest }, lost.Name);
        }
    }

    /// <summary>Probes the members until one probe fails or a result is needed, and returns the last results.</summary>
    private async Task<HostReading[]> ProbeAsync(NodeView view, ImmutableArray<Member> members)
    {
        using var repetition = new CancellationTokenSource();
        _probes = (members, repetition);
        StopRepeatingIfNeeded(view);
        try
        {
            return await Task.WhenAll(members.Select(ProbeOneAsync));
        }
        finally
        {
            _probes = null;
        }

        async Task<HostReading> ProbeOneAsync(Member member)
        {
            try
            {
                return await peers.ProbeHostAsync(member, repetition.Token);
            }
            finally
            {
                StopRepeating();
            }
        }
    }

    /// <summary>A successful probe matters only if it can answer a challenge or end a suspicion.</summary>
    private void StopRepeatingIfNeeded(NodeView view)
    {
        if (_probes is not { Members: var probed })
        {
            return;
        }

        var wanted = EarlyTakeoverPolicy.GetProbedMembers(view);
        var isUnchanged = probed.Select(GetTarget).SequenceEqual(wanted.Select(GetTarget));
        if (!isUnchanged || Challenge != DcsVersion.Absent || loop.Node.State.Suspicion is not null)
        {
            StopRepeating();
        }

        static (NodeName, string?, string?, bool) GetTarget(Member member) =>
            (member.Name, member.ApiUrl, member.ConnUrl, member.HasPrimaryRole);
    }

    private void StopRepeating() => _probes?.Repetition.Cancel();

    private async Task ChallengeIfDueAsync(NodeView view, NodeName lost)
    {
        var isDue = Challenge == DcsVersion.Absent && Now >= _nextChallengeAt;
        if (!isDue || view.LeaderName() != lost || !EarlyTakeoverPolicy.IsCandidate(view))
        {
            return;
        }

        var outcome = await dcs.CreateAsync(
            DcsRecord.Challenge,
            view.Self.Value,
            Now + DcsTimeout,
            CancellationToken.None
        );
        _nextChallengeAt = outcome == WriteOutcome.Unknown ? Now : Now + ChallengeInterval;
    }

    private void StartAnswer(DcsVersion challenge)
    {
        if (challenge != DcsVersion.Absent && _answering.IsCompleted)
        {
            _answering = loop.Faults.RunAsync("the answer to a challenge", () => DeleteChallengeAsync(challenge));
            loop.Background.Track(_answering);
        }
    }

    private async Task DeleteChallengeAsync(DcsVersion challenge)
    {
        var deadline = Now + DcsTimeout;
        var outcome = await dcs.WriteAsync(
            DcsRecord.Challenge,
            value: null,
            challenge,
            deadline,
            CancellationToken.None
        );
        if (outcome != WriteOutcome.Written)
        {
            // Back off, because the end of this task starts a cycle, which would try again.
            await Task.Delay(Interval, loop.Clock);
        }
    }

    [LoggerMessage(
        EventId = 2770,
        Level = LogLevel.Warning,
        Message = "The host of {Member} does not respond, or refuses connections"
    )]
    private static partial void LogUnreachable(ILogger logger, NodeName member);
}
