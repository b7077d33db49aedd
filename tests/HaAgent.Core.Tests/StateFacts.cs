using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests;

/// <summary>
/// Values that a test writes into a <see cref="NodeState"/>. It uses reflection to bypass the private setters, through
/// which only events can change the state in production.
/// </summary>
internal sealed class StateFacts
{
    private static readonly ConcurrentDictionary<(Type Type, string Name), PropertyInfo> Properties = new();
    private static readonly ConcurrentDictionary<Type, MethodInvoker> CloneOf = new();

    private readonly List<Action<NodeState>> _changes = [];

    public NodeAuthority Authority
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.Authority), value);
    }
    public ImmutableSortedDictionary<string, string>? Listed
    {
        set => Set(nameof(NodeState.Failsafe), nameof(FailsafeState.Listed), value);
    }
    public Promise? Promise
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
        set => Set(nameof(NodeState.Store), nameof(StoreState.Rollback), value);
    }
    public NodeRecord Record
    {
        set => Set(nameof(NodeState.Data), nameof(DataEvidence.Record), value);
    }
    public WalPosition? BehindAt
    {
        set => Set(nameof(NodeState.Data), nameof(DataEvidence.BehindAt), value);
    }
    public WalStandstill? Standstill
    {
        set => Set(nameof(NodeState.Standstill), value);
    }
    public long LeaseId
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.LeaseId), value);
    }
    public Timing? StoreTiming
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.StoreTiming), value);
    }
    public ShortTimes ShortTimes
    {
        set => Set(nameof(NodeState.Store), nameof(StoreState.ShortTimes), value);
    }
    public Instant RenewAt
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.RenewAt), value);
    }
    public bool IsUnanswered
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.IsUnanswered), value);
    }
    public LocalRole LocalRole
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.Role), value);
    }
    public (int Pid, FileIdentity Directory) Served
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.Served), value);
    }
    public bool DirectoryReplaced
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.IsDirectoryReplaced), value);
    }
    public bool PromoteIssued
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.IsPromotionIssued), value);
    }
    public bool MayBePromoting
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.MayBePromoting), value);
    }
    public bool Fencing
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.IsBeingFenced), value);
    }
    public bool FencedInSilence
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.WasFencedInSilence), value);
    }
    public bool StoppedByAgent
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.WasStoppedByAgent), value);
    }
    public Operation? Operation
    {
        set => Set(nameof(NodeState.Operation), value);
    }
    public ClusterState? LastLed
    {
        set => Set(nameof(NodeState.Store), nameof(StoreState.LastLed), value);
    }
    public LeaderLoss? Loss
    {
        set => Set(nameof(NodeState.Store), nameof(StoreState.Loss), value);
    }
    public Instant? KnownToStoreSince
    {
        set => Set(nameof(NodeState.Store), nameof(StoreState.KnownSince), value);
    }
    public Instant? LeaderSignAt
    {
        set => Set(nameof(NodeState.Store), nameof(StoreState.LeaderSignAt), value);
    }
    public ImmutableDictionary<NodeName, PeerReading> Candidates
    {
        set => Set(nameof(NodeState.Peers), nameof(PeerSurvey.Answers), value);
    }
    public Instant? UnheardSince
    {
        set => Set(nameof(NodeState.Peers), nameof(PeerSurvey.UnheardSince), value);
    }
    public Instant? AskingSince
    {
        set => Set(nameof(NodeState.Peers), nameof(PeerSurvey.AskingSince), value);
    }
    public RewindState Rewind
    {
        set => Set(nameof(NodeState.Lineage), nameof(Lineage.State), value);
    }
    public Comparison Compared
    {
        set => Set(nameof(NodeState.Lineage), nameof(Lineage.Judged), value);
    }
    public (NodeName Leader, Timeline Number) Shares
    {
        set => Set(nameof(NodeState.Lineage), nameof(Lineage.Shares), value);
    }
    public bool HasTwinTimeline
    {
        set => Set(nameof(NodeState.Lineage), nameof(Lineage.HasTwin), value);
    }
    public Timeline WroteOn
    {
        set => Set(nameof(NodeState.Lineage), nameof(Lineage.WroteOn), value);
    }
    public bool MayHaveOwnRows
    {
        set => Set(nameof(NodeState.Lineage), nameof(Lineage.MayHaveOwnRows), value);
    }
    public Instant? NotStreamingSince
    {
        set => Set(nameof(NodeState.Lineage), nameof(Lineage.NotStreamingSince), value);
    }
    public StartFailure? StartFailed
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.StartFailed), value);
    }
    public Instant? PrimaryStartedAt
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.PrimaryStartedAt), value);
    }
    public int ShortLives
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.ShortLives), value);
    }
    public Instant? RepairFailedAt
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.RepairFailedAt), value);
    }
    public FailedCopies FailedCopies
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.FailedCopies), value);
    }
    public bool RoleEstablished
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.HasAnswered), value);
    }
    public bool HasJoined
    {
        set => Set(nameof(NodeState.Store), nameof(StoreState.HasJoined), value);
    }
    public Timeline ReservedTimeline
    {
        set => Set(nameof(NodeState.Promotion), nameof(PromotionState.Reserved), value);
    }
    public Instant? ReservationDeniedSince
    {
        set => Set(nameof(NodeState.Promotion), nameof(PromotionState.DeniedSince), value);
    }
    public PromotionStep Promotion
    {
        set => Set(nameof(NodeState.Promotion), nameof(PromotionState.Step), value);
    }
    public bool DiscardedUnfinished
    {
        set => Set(nameof(NodeState.DiscardedUnfinished), value);
    }
    public DcsVersion RequestTried
    {
        set => Set(nameof(NodeState.RequestTried), value);
    }
    public DcsVersion WarmedUpFor
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.WarmedUpFor), value);
    }
    public AnnouncedRole? AnnouncedRole
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.AnnouncedRole), value);
    }
    public ScheduledRestart? ScheduledRestart
    {
        set => Set(nameof(NodeState.ScheduledRestart), value);
    }
    public Upstream? FormerRemote
    {
        set => Set(nameof(NodeState.FormerRemote), value);
    }
    public bool WasPaused
    {
        set => Set(nameof(NodeState.WasPaused), value);
    }
    public CheckpointState PromoteCheckpoint
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.Checkpoint), value);
    }
    public WalMovement? Wal
    {
        set => Set(nameof(NodeState.Wal), value);
    }
    public Instant? LeavingSince
    {
        set => Set(nameof(NodeState.LeavingSince), value);
    }
    public bool ShutdownRequested
    {
        set => Set(nameof(NodeState.ShutdownRequested), value);
    }
    public bool NameIsTaken
    {
        set => Set(nameof(NodeState.NameIsTaken), value);
    }
    public Instant HoldBackUntil
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.HoldBackUntil), value);
    }
    public Instant? StartingSince
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.StartingSince), value);
    }
    public StoreRequest StoreRequest
    {
        set => Set(nameof(NodeState.Leadership), nameof(LeadershipState.Pending), value);
    }
    public ImmutableArray<string> SlotsToCopy
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.SlotsToCopy), value);
    }
    public ImmutableSortedDictionary<string, Instant> RetainedSlots
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.RetainedSlots), value);
    }
    public ImmutableArray<Server.PendingParameter> PendingRestart
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.PendingRestart), value);
    }
    public AppliedConfiguration? Applied
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.Applied), value);
    }
    public long? ReloadsTold
    {
        set => Set(nameof(NodeState.Server), nameof(ServerState.ReloadsTold), value);
    }
    public string? MemberWritten
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.MemberWritten), value);
    }
    public Instant? MemberWrittenAt
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.MemberWrittenAt), value);
    }
    public Instant? StatusWrittenAt
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.StatusWrittenAt), value);
    }
    public Instant? SlotsCheckedAt
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.SlotsChangedAt), value);
    }
    public Instant? SessionKeptAt
    {
        set => Set(nameof(NodeState.UpkeepDone), nameof(UpkeepState.SessionKeptAt), value);
    }

    public NodeState In(NodeState state)
    {
        var changed = state with { };
        _changes.ForEach(change => change(changed));
        return changed;
    }

    private void Set(string field, object? value) => _changes.Add(state => Put(state, field, value));

    /// <summary>Sets a property on a copy of the nested record, because other states may share the original.</summary>
    private void Set(string part, string field, object? value) =>
        _changes.Add(state =>
        {
            var copy = CloneOf
                .GetOrAdd(Property(typeof(NodeState), part).PropertyType, Cloning)
                .Invoke(Property(typeof(NodeState), part).GetValue(state))!;
            Put(copy, field, value);
            Put(state, part, copy);
        });

    /// <summary>Returns a copy of a record with one private property changed.</summary>
    public static T Changed<T>(T record, string field, object? value)
        where T : notnull
    {
        var copy = (T)CloneOf.GetOrAdd(record.GetType(), Cloning).Invoke(record)!;
        Put(copy, field, value);
        return copy;
    }

    private static void Put(object record, string field, object? value) =>
        Property(record.GetType(), field).SetValue(record, value);

    private static PropertyInfo Property(Type type, string name) =>
        Properties.GetOrAdd((type, name), key => key.Type.GetProperty(key.Name)!);

    /// <summary>Finds the compiler-generated method behind a <c>with</c> expression.</summary>
    private static MethodInvoker Cloning(Type type) => MethodInvoker.Create(type.GetMethod("<Clone>$")!);
}

internal static class StateWithFacts
{
    public static NodeState With(this NodeState state, StateFacts facts) => facts.In(state);
}
