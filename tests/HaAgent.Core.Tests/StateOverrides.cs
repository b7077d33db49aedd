using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using HaAgent.Core.Node;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Failsafe;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Tests;

/// <summary>
/// Values that a test writes into a <see cref="NodeState"/>. In production, the setters are private and only events can
/// change the state, so this class uses reflection.
/// </summary>
internal sealed class StateOverrides
{
    private static readonly ConcurrentDictionary<(Type Type, string Name), PropertyInfo> Properties = new();
    private static readonly ConcurrentDictionary<Type, MethodInvoker> CloneMethods = new();

    private readonly List<Action<NodeState>> _changes = [];

    public WriteAuthority Authority
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.Authority), value);
    }
    public ImmutableSortedDictionary<string, string>? FailsafeMembers
    {
        set => Set(nameof(NodeState.Failsafe), nameof(FailsafeState.WrittenMembers), value);
    }
    public FailsafePromise? Promise
    {
        set => Set(nameof(NodeState.Failsafe), nameof(FailsafeState.Promise), value);
    }
    public bool IsUnlisted
    {
        set => Set(nameof(NodeState.Failsafe), nameof(FailsafeState.IsUnlisted), value);
    }
    public LockOrigin Origin
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.Origin), value);
    }
    public Instant? ReclaimUntil
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.ReclaimUntil), value);
    }
    public DcsRollback? Rollback
    {
        set => Set(nameof(NodeState.Dcs), nameof(DcsState.Rollback), value);
    }
    public NodeRecord Record
    {
        set => Set(nameof(NodeState.Data), nameof(DataEvidence.Record), value);
    }
    public WalPosition? WalEndIfBehind
    {
        set => Set(nameof(NodeState.Data), nameof(DataEvidence.WalEndIfBehind), value);
    }
    public LastWalChange? LastWalChange
    {
        set => Set(nameof(NodeState.LastWalChange), value);
    }
    public LeaseId LeaseId
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.LeaseId), value);
    }
    public Timing? DcsTiming
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.DcsTiming), value);
    }
    public ShortTimingState ShortTiming
    {
        set => Set(nameof(NodeState.Dcs), nameof(DcsState.ShortTiming), value);
    }
    public Instant RenewAt
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.RenewAt), value);
    }
    public bool IsRenewalUnconfirmed
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.IsRenewalUnconfirmed), value);
    }
    public LocalRole LocalRole
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.Role), value);
    }
    public (int Pid, FileIdentity Directory) LastPostmaster
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.LastPostmaster), value);
    }
    public bool IsDirectoryReplaced
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.IsDirectoryReplaced), value);
    }
    public bool IsPromotionIssued
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.IsPromotionIssued), value);
    }
    public bool MayBePromoting
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.MayBePromoting), value);
    }
    public bool IsBeingFenced
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.IsBeingFenced), value);
    }
    public bool WasFencedDuringDcsOutage
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.WasFencedDuringDcsOutage), value);
    }
    public bool IsStopExpected
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.IsStopExpected), value);
    }
    public Operation? Operation
    {
        set => Set(nameof(NodeState.Operation), value);
    }
    public ClusterState? LastWithLeader
    {
        set => Set(nameof(NodeState.Dcs), nameof(DcsState.LastWithLeader), value);
    }
    public LeaderLoss? Loss
    {
        set => Set(nameof(NodeState.Dcs), nameof(DcsState.Loss), value);
    }
    public Instant? RegisteredSince
    {
        set => Set(nameof(NodeState.Dcs), nameof(DcsState.RegisteredSince), value);
    }
    public Instant? LeaderActiveAt
    {
        set => Set(nameof(NodeState.Dcs), nameof(DcsState.LeaderActiveAt), value);
    }
    public ImmutableDictionary<NodeName, PeerReading> PeerReadings
    {
        set => Set(nameof(NodeState.Peers), nameof(PeerPollState.Readings), value);
    }
    public Instant? TlsFailedSince
    {
        set => Set(nameof(NodeState.Peers), nameof(PeerPollState.TlsFailedSince), value);
    }
    public Instant? PollingSince
    {
        set => Set(nameof(NodeState.Peers), nameof(PeerPollState.PollingSince), value);
    }
    public RewindState Rewind
    {
        set => Set(nameof(NodeState.Divergence), nameof(DivergenceState.State), value);
    }
    public CheckedLeader LastCheck
    {
        set => Set(nameof(NodeState.Divergence), nameof(DivergenceState.LastCheck), value);
    }
    public (NodeName Leader, Timeline Number) CompatibleWith
    {
        set => Set(nameof(NodeState.Divergence), nameof(DivergenceState.CompatibleWith), value);
    }
    public bool HasTimelineCollision
    {
        set => Set(nameof(NodeState.Divergence), nameof(DivergenceState.HasTimelineCollision), value);
    }
    public Timeline LastPrimaryTimeline
    {
        set => Set(nameof(NodeState.Divergence), nameof(DivergenceState.LastPrimaryTimeline), value);
    }
    public bool MayHaveUnreplicatedWal
    {
        set => Set(nameof(NodeState.Divergence), nameof(DivergenceState.MayHaveUnreplicatedWal), value);
    }
    public Instant? NotStreamingSince
    {
        set => Set(nameof(NodeState.Divergence), nameof(DivergenceState.NotStreamingSince), value);
    }
    public StartFailure? LastStartFailure
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.LastStartFailure), value);
    }
    public Instant? PrimaryStartedAt
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.PrimaryStartedAt), value);
    }
    public int EarlyCrashCount
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.EarlyCrashCount), value);
    }
    public Instant? RepairFailedAt
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.RepairFailedAt), value);
    }
    public ReplicaCreationBackoff CreationBackoff
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.CreationBackoff), value);
    }
    public bool HasResponded
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.HasResponded), value);
    }
    public bool HasJoined
    {
        set => Set(nameof(NodeState.Dcs), nameof(DcsState.HasJoined), value);
    }
    public Timeline ReservedTimeline
    {
        set => Set(nameof(NodeState.Promotion), nameof(PromotionState.ReservedTimeline), value);
    }
    public Instant? ReservationDeniedSince
    {
        set => Set(nameof(NodeState.Promotion), nameof(PromotionState.DeniedSince), value);
    }
    public PromotionStep Promotion
    {
        set => Set(nameof(NodeState.Promotion), nameof(PromotionState.Step), value);
    }

    public PromotionProgress PromotionProgress
    {
        set => Set(nameof(NodeState.PromotionProgress), value);
    }
    public bool HasAbandonedBootstrap
    {
        set => Set(nameof(NodeState.HasAbandonedBootstrap), value);
    }
    public DcsVersion AttemptedRequestVersion
    {
        set => Set(nameof(NodeState.AttemptedRequestVersion), value);
    }
    public DcsVersion ConnectionsOpenedFor
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.ConnectionsOpenedFor), value);
    }
    public CallbackState? Callbacks
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.Callbacks), value);
    }
    public ScheduledRestart? ScheduledRestart
    {
        set => Set(nameof(NodeState.ScheduledRestart), value);
    }
    public Upstream? FormerRemotePrimary
    {
        set => Set(nameof(NodeState.FormerRemotePrimary), value);
    }
    public bool WasPaused
    {
        set => Set(nameof(NodeState.WasPaused), value);
    }
    public CheckpointState PromoteCheckpoint
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.Checkpoint), value);
    }
    public WalProgressSample? WalProgress
    {
        set => Set(nameof(NodeState.WalProgress), value);
    }
    public Instant? SlotsCopyableSince
    {
        set => Set(nameof(NodeState.SlotsCopyableSince), value);
    }
    public Instant? StopPlannedSince
    {
        set => Set(nameof(NodeState.StopPlannedSince), value);
    }
    public bool IsShutdownRequested
    {
        set => Set(nameof(NodeState.IsShutdownRequested), value);
    }
    public VoluntaryFailover? LastVoluntaryFailover
    {
        set => Set(nameof(NodeState.LastVoluntaryFailover), value);
    }

    public bool IsNameTaken
    {
        set => Set(nameof(NodeState.IsNameTaken), value);
    }
    public Instant AbstainUntil
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.AbstainUntil), value);
    }
    public Instant? StartingSince
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.RejectingSince), value);
    }
    public DcsRequest PendingDcsRequest
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.PendingDcsRequest), value);
    }
    public ImmutableArray<string> SlotsToCopy
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.SlotsToCopy), value);
    }
    public ImmutableSortedDictionary<string, Instant> RetainedSlots
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.RetainedSlots), value);
    }
    public ImmutableArray<PendingParameter> PendingRestart
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.PendingRestart), value);
    }
    public AppliedConfiguration? AppliedConfiguration
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.AppliedConfiguration), value);
    }
    public long? AppliedReloadCount
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.AppliedReloadCount), value);
    }
    public string? LastMemberJson
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.LastMemberJson), value);
    }
    public Instant? MemberWrittenAt
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.MemberWrittenAt), value);
    }
    public Instant? StatusWrittenAt
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.StatusWrittenAt), value);
    }
    public Instant? SlotsChangedAt
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.SlotsChangedAt), value);
    }
    public Instant? SessionRenewedAt
    {
        set => Set(nameof(NodeState.Housekeeping), nameof(HousekeepingState.SessionRenewedAt), value);
    }

    public NodeState ApplyTo(NodeState state)
    {
        var changed = state with { };
        _changes.ForEach(change => change(changed));
        return changed;
    }

    private void Set(string field, object? value) => _changes.Add(state => SetProperty(state, field, value));

    /// <summary>Sets a property on a copy of the nested record, because other states may share the original.</summary>
    private void Set(string part, string field, object? value) =>
        _changes.Add(state =>
        {
            var copy = CloneMethods
                .GetOrAdd(GetProperty(typeof(NodeState), part).PropertyType, FindCloneMethod)
                .Invoke(GetProperty(typeof(NodeState), part).GetValue(state))!;
            SetProperty(copy, field, value);
            SetProperty(state, part, copy);
        });

    /// <summary>Returns a copy of a record with one private property changed.</summary>
    public static T CopyWith<T>(T record, string field, object? value)
        where T : notnull
    {
        var copy = (T)CloneMethods.GetOrAdd(record.GetType(), FindCloneMethod).Invoke(record)!;
        SetProperty(copy, field, value);
        return copy;
    }

    private static void SetProperty(object record, string field, object? value) =>
        GetProperty(record.GetType(), field).SetValue(record, value);

    private static PropertyInfo GetProperty(Type type, string name) =>
        Properties.GetOrAdd((type, name), key => key.Type.GetProperty(key.Name)!);

    /// <summary>Finds the compiler-generated method behind a <c>with</c> expression.</summary>
    private static MethodInvoker FindCloneMethod(Type type) => MethodInvoker.Create(type.GetMethod("<Clone>$")!);
}

internal static class StateOverrideExtensions
{
    public static NodeState With(this NodeState state, StateOverrides overrides) => overrides.ApplyTo(state);
}
