using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Status;
using HaAgent.Runtime.Threading;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Builds this node's status from each iteration of the HA loop, and publishes the status for the REST API.
/// </summary>
internal sealed class StatusPublisher(
    StatusCache statusCache,
    NodeIdentity identity,
    RenewalMeter renewalMeter,
    LoopMeter meter,
    FaultBarrier faults,
    TimeProvider clock
)
{
    /// <summary>
    /// How long the leader still passes <c>/primary</c> while its server is being promoted, restarted or stopped. A
    /// load balancer needs several checks to mark a server as up again, which would prolong a short interruption.
    /// </summary>
    private static readonly TimeSpan InterruptionGrace = TimeSpan.FromSeconds(3);

    private readonly ReplicationLagMeter _lagMeter = new();
    private Instant? _interruptedSince;
    private DateTimeOffset? _dcsLastSeen;
    private DcsReading.Available? _lastSnapshot;
    private (int Pid, ReplicationState State) _replication;

    private Lsn LastLeaderLsn => _lastSnapshot?.Cluster.Status.Optime ?? Lsn.Unknown;

    public void Publish(NodeView view, RuleDecision result, Instant nextRun)
    {
        if (view.Dcs is DcsReading.Available snapshot)
        {
            _dcsLastSeen = clock.GetUtcNow();
            _lastSnapshot = snapshot;
        }

        faults.Run("the loop's metrics", () => meter.RecordDecision(result.Decision));
        statusCache.Publish(CreateStatus(view, result, nextRun));
    }

    private NodeStatus CreateStatus(NodeView view, RuleDecision result, Instant nextRun) =>
        new()
        {
            Name = view.Self,
            Scope = identity.Scope,
            PublishedAt = view.At,
            ValidUntil = view.At + GetValidity(view.Settings),
            LeaderUntil = GetLeaderUntil(view),
            ServingUntil = GetServingUntil(view),
            IsIsolated = EarlyTakeoverPolicy.IsIsolated(view),
            FloatingIpClaim = FloatingIpPolicy.GetClaim(view, result.Decision),
            FloatingIp = view.FloatingIp,
            WriteFault = view.State.WriteHealth.Fault,
            NextRun = nextRun,
            State = PublishedState.GetState(view),
            Role = PublishedState.GetRole(view),
            Postgres = view.Postgres,
            IsFailsafeActive =
                view.Authority is WriteAuthority.FailsafePromises
                || (view.GetFailsafePromise() is not null && view.Cluster?.Leader is null),
            WithholdsPosition = Eligibility.MustWithholdPosition(view),
            RememberedTimeline = view.State.Data.Record.RememberedTimeline,

            // During a DCS outage, use the last snapshot. The leader in that snapshot may still be accepting writes
            // that this server lacks.
            IsUnsafeForReads = PublishedState.IsUnsafeForReads(view with { Dcs = _lastSnapshot ?? view.Dcs }),
            IsServerUnrelated = view.IsRunningUnrelatedServer(),
            AreCommitsBlocked = SyncPolicy.AreCommitsBlocked(view) == true || UnmanagedStandbys.BlockCommits(view),
            Settings = view.Settings,
            LeaseTerms = view.LeaseTerms,
            Cluster = view.Cluster,
            IsDcsRolledBack = view.IsDcsRollbackSuspected(),
            LastCluster = _lastSnapshot?.Cluster,
            LastClusterValidUntil = _lastSnapshot is null ? default : _lastSnapshot.AsOf + view.Settings.Ttl,
            LastReplicationState = GetLastReplicationState(view),
            DcsLastSeen = _dcsLastSeen,
            PendingRestart = view.State.Server.PendingRestart,
            ScheduledRestart = view.State.ScheduledRestart,
            Decision = result.Decision,
            IneligibilityReason = DescribeOrNull(() => DescribeIneligibility(view)),
            Problem = DescribeOrNull(() => NodeProblem.Describe(view)),
            Findings = faults.Evaluate("the findings", () => NodeProblem.Find(view), fallback: []),
            UnsilencedFindings = faults.Evaluate("the findings", () => NodeProblem.GetReported(view), fallback: []),
            TimingObstacle = DescribeOrNull(() => TimingStatus.DescribeObstacle(view)),
            IsStartupStalled = StalledStartup.Describe(view) is not null,
            RuleId = result.RuleId,
            ReasonText = DescribeOrNull(() =>
                ReasonText.Render(view.Self, result.Decision.Reason, view.At, view.Settings.Pause)
            ) ?? "",
            Job = view.Job?.Label,
            HasProcedure = view.State.Procedure is not null,
            Guard = view.Guard,
            View = view,
            Pooler = view.Pooler,
            ReplicationLag = _lagMeter.Measure(view.Sql(), LastLeaderLsn, view.At),
            RenewalDelays = renewalMeter.Delays,
            RenewalLatencies = renewalMeter.Latencies,
            Statistics = meter.Statistics with { InternalErrors = faults.ExceptionCount },
        };

    /// <summary>
    /// Calls <paramref name="describe"/>, and returns null if the call throws. Health checks depend on the status, so a
    /// failed description must not prevent the status from being published.
    /// </summary>
    private string? DescribeOrNull(Func<string?> describe) =>
        faults.Evaluate("a status description", describe, fallback: null);

    private static string? DescribeIneligibility(NodeView view) =>
        LastingIneligibility.Find(view) is { } reason ? view.Describe(reason) : null;

    /// <summary>
    /// Returns the last known replication state of the running postmaster. A restart or a promotion invalidates that
    /// state.
    /// </summary>
    private ReplicationState GetLastReplicationState(NodeView view)
    {
        if (view.Postgres.Process is not ServerProcess.Running { Pid: var pid } || view.State.Server.IsPromotionIssued)
        {
            return ReplicationState.None;
        }

        if (view.Sql() is { } sql)
        {
            _replication = (pid, sql.InRecovery ? sql.ReplicationState : ReplicationState.None);
        }

        return _replication.Pid == pid ? _replication.State : ReplicationState.None;
    }

    /// <summary>
    /// Returns how long a published status stays valid. On a primary, <c>/liveness</c> fails after the HA loop has
    /// stalled for the same length of time.
    /// </summary>
    private static TimeSpan GetValidity(HaSettings settings) => settings.Ttl + settings.LoopWait;

    private Instant GetServingUntil(NodeView view)
    {
        var isInterrupted = GetLeaderUntil(view) > view.At && !IsServing(view);
        _interruptedSince = isInterrupted ? _interruptedSince ?? view.At : null;

        // A push marks the server up again at once, and a check that passes meanwhile would undo the push to down.
        var grace = view.Settings.PushesLeaderToHaProxy ? TimeSpan.Zero : InterruptionGrace;
        if (view.State.Server.WasFenced || view.IsKilled() || EarlyTakeoverPolicy.IsIsolated(view))
        {
            return Instant.Zero;
        }

        return _interruptedSince is { } since ? since + grace : Instant.Never;
    }

    private static bool IsServing(NodeView view)
    {
        var isStopping = view.IsExitingForHandover() || view.Job?.Phase == JobPhase.Stopping;
        if (!view.IsRunning() || view.IsStartingUp() || isStopping)
        {
            return false;
        }

        // A failed query alone proves nothing, because the server may be overloaded. The write probe detects a hang.
        return view.Sql() is { } sql
            ? !sql.InRecovery || view.Settings.Standby is not null
            : view.Job is not { Spec.MakesWritable: true };
    }

    private static Instant GetLeaderUntil(NodeView view)
    {
        if (view.State.Procedure is Switchover { Step: SwitchoverStep.Released } || view.State.Server.IsBeingFenced)
        {
            return Instant.Zero;
        }

        if (view.State.Leadership.HasConfirmedAuthority && !view.HasOtherLeader())
        {
            return view.State.Leadership.Authority.Until;
        }

        return view.Settings.Pause && view.HasLeaderKey() ? Instant.Never : Instant.Zero;
    }
}
