using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Loop;

/// <summary>Publishes the status that the REST API serves, built from a view and its decision.</summary>
internal sealed class StatusPublisher(
    StatusBoard board,
    NodeIdentity identity,
    StallMeter stall,
    LoopMeter meter,
    FaultBarrier faults,
    TimeProvider clock
)
{
    private DateTimeOffset? _dcsLastSeen;
    private DcsReading.Answered? _lastPicture;
    private (int Pid, string? State) _replication;

    public void Publish(NodeView v, Ruled ruled, Instant nextRun)
    {
        if (v.Dcs is DcsReading.Answered answered)
        {
            _dcsLastSeen = clock.GetUtcNow();
            _lastPicture = answered;
        }

        faults.Run("the loop's metrics", () => meter.Decided(v, ruled.Decision));
        board.Publish(
            new NodeStatus
            {
                Name = v.Self,
                Scope = identity.Scope,
                PublishedAt = v.At,
                ValidUntil = v.At + Validity(v.Settings),
                LeaderUntil = LeaderUntil(v),
                NextRun = nextRun,
                State = PublishedState.State(v),
                Role = PublishedState.Role(v),
                Postgres = v.Postgres,
                IsFailsafeActive =
                    v.Authority is NodeAuthority.Consent || (v.Promised() is not null && v.Cluster?.Leader is null),
                WithholdsPosition = AbandonedBranch.MustNotBeWaitedFor(v) || Eligibility.MustWithholdPosition(v),
                ClusterTimeline = v.State.Data.Record.ClusterTimeline,

                // Use the last snapshot during a DCS outage, because the new leader may still be accepting writes.
                RefusesReaders = PublishedState.RefusesReaders(v with { Dcs = _lastPicture ?? v.Dcs }),
                AreCommitsDelayed = SyncView.AreCommitsDelayed(v) == true,
                Settings = v.Settings,
                Cluster = v.Cluster,
                LastCluster = _lastPicture?.Cluster,
                LastClusterUntil = _lastPicture is { AsOf: var asOf } ? asOf + v.Settings.Ttl : default,
                LastReplicationState = LastReplicationState(v),
                DcsLastSeen = _dcsLastSeen,
                PendingRestart = v.State.Server.PendingRestart,
                ScheduledRestart = v.State.ScheduledRestart,
                Decision = ruled.Decision,
                MayNotLead = Describe(() => MayNotLead(v)),
                Trouble = Describe(() => Trouble.Of(v)),
                RuleId = ruled.RuleId,
                ReasonText = Describe(() => ReasonText.Render(v.Self, ruled.Decision.Reason, v.Settings.Pause)) ?? "",
                Job = v.Job?.Label,
                RenewalDelays = stall.Delays,
                RenewalAnswers = stall.Answers,
                Guard = v.Guard,
                Figures = meter.Figures with { InternalErrors = faults.Count },
            }
        );
    }

    /// <summary>Health checks depend on the status, so it is published even if a description cannot be made.</summary>
    private string? Describe(Func<string?> describe) =>
        faults.Evaluate("a status description", describe, fallback: null);

    private static string? MayNotLead(NodeView v) =>
        WhyNotLead.Barred(v) is { } barred ? ReasonText.Render(v.Self, barred, paused: false) : null;

    /// <summary>
    /// Returns the last known replication state of the running postmaster. A restart or a promotion invalidates it.
    /// </summary>
    private string? LastReplicationState(NodeView v)
    {
        if (v.Postgres.Process is not ServerProcess.Running { Pid: var pid } || v.State.Server.IsPromotionIssued)
        {
            return null;
        }

        if (v.Sql() is { } sql)
        {
            _replication = (pid, sql.InRecovery ? sql.ReplicationState : null);
        }

        return _replication.Pid == pid ? _replication.State : null;
    }

    /// <summary>
    /// Returns how long a published status stays valid. This matches what <c>/liveness</c> allows a primary.
    /// </summary>
    private static TimeSpan Validity(HaSettings settings) => settings.Ttl + settings.LoopWait;

    private static Instant LeaderUntil(NodeView v)
    {
        if (v.State.Operation is Switchover { Step: SwitchoverStep.Released } || v.State.Server.IsBeingFenced)
        {
            return Instant.Zero;
        }

        if (v.State.Leadership.IsUnbroken && !v.LeaderIsAnother())
        {
            return v.State.Leadership.Authority.Until;
        }

        return v.Settings.Pause && v.HasKey() ? Instant.Never : Instant.Zero;
    }
}
