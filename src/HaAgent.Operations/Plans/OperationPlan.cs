using System.Diagnostics;
using HaAgent.Core.Rules.Slots;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Operations.Steps;

namespace HaAgent.Operations.Plans;

/// <summary>Derives the checks and the remaining steps of an operation from a DCS snapshot. Pure.</summary>
public abstract class OperationPlan(ClusterState cluster, ClusterOperation operation)
{
    protected const string StandbyRefusal = "this is a standby cluster; run the command on its source";

    protected ClusterState Cluster => cluster;

    protected ClusterOperation Operation => operation;

    protected string Leader => cluster.LeaderName.Value;

    protected IEnumerable<Member> Replicas => cluster.Members.Where(member => member.Name != cluster.LeaderName);

    /// <summary>Returns the plan for the operation's kind. A plan describes one snapshot, and is not kept.</summary>
    public static OperationPlan For(ClusterState cluster, ClusterOperation operation) =>
        operation.Request.Kind switch
        {
            OperationKind.Rollout => new RolloutPlan(cluster, operation),
            OperationKind.Drain => new DrainPlan(cluster, operation),
            OperationKind.Undrain => new UndrainPlan(cluster, operation),
            OperationKind.Forget => new ForgetPlan(cluster, operation),
            OperationKind.Backup or OperationKind.Verify => new BackupPlan(cluster, operation),
            OperationKind.Restore => new RestorePlan(cluster, operation),
            OperationKind.Upgrade => new UpgradePlan(cluster, operation),
            OperationKind.DiscardOld => new DiscardOldPlan(cluster, operation),
            _ => throw new UnreachableException(),
        };

    internal static DcsRecord GetKey(OperationSlot slot) =>
        slot == OperationSlot.Runbook ? DcsRecord.Operation : DcsRecord.Backup;

    /// <summary>Checks do not count.</summary>
    public int FinishedStepCount => operation.Finished.Count(finished => !StepType.Of(finished.Step).IsCheck);

    /// <summary>Null if no step remains.</summary>
    public OperationStep? NextStep => GetSteps().FirstOrDefault();

    /// <summary>The hold that the running operation needs now, or null.</summary>
    public virtual ClusterHold? Hold => null;

    /// <summary>A sentence on what cannot be undone.</summary>
    public abstract string PointOfNoReturn { get; }

    /// <summary>When an obstacle becomes a failure. The default is long enough for a failover or a reboot.</summary>
    public virtual TimeSpan ObstacleTimeout => TimeSpan.FromMinutes(5);

    /// <summary>Returns the steps that remain if the leader stays the same and none fails.</summary>
    public abstract IEnumerable<OperationStep> GetSteps();

    /// <summary>Returns why no step may begin at present, with the remedy; null if one may.</summary>
    public string? FindObstacle() =>
        FindOwnObstacle() ?? (NextStep is { } next ? FindAbsentMember(next) : null) ?? FindSlotLoss();

    /// <summary>Returns the refusal of a remaining switchover that would lose a logical slot in use, or null.</summary>
    public string? FindSlotLoss()
    {
        var switchesOver = GetSteps().Any(step => step.Action is StepAction.StepDown or StepAction.Switchover);
        if (!switchesOver || operation.Request.AllowSlotLoss)
        {
            return null;
        }

        var refusal = SlotsInUse.FindRefusal(cluster, Replicas.Where(CanLead).Select(replica => replica.Name));
        return refusal is not null && operation.Request.Kind == OperationKind.Rollout
            ? $"{refusal}, or restart the leader in place with --keep-leader"
            : refusal;
    }

    /// <summary>Returns the state with the effects that the running operation has had so far. Idempotent.</summary>
    public virtual LastingState UpdateState(LastingState state) => state;

    /// <summary>Returns why the operation may not start or be resumed, with the remedy; null if it may.</summary>
    public string? FindRefusal(HaSettings settings)
    {
        const int MaxDrainSeconds = 3600;
        return cluster switch
        {
            { Members: [] } => "no agent is running; start the agents",
            _ when operation.Slot == OperationSlot.Runbook && cluster.GetNewerRecords().FirstOrDefault() is { } newer =>
                newer.Message,
            _ when cluster.IsUnreadable(GetKey(operation.Slot)) || cluster.IsUnreadable(DcsRecord.LastingState) =>
                "a DCS key of the operations is unreadable; upgrade HaAgent, or run haagentctl operation abort (with --backup for haagent/backup)",
            _ when operation.Request.DrainSeconds is < 0 or > MaxDrainSeconds =>
                $"the drain time is {operation.Request.DrainSeconds}; use 0 to {MaxDrainSeconds} seconds",
            _ => FindOtherOperation() ?? FindObstacle() ?? FindPatroni() ?? FindOwnRefusal(settings),
        };
    }

    /// <summary>Returns a refusal if the request names a member of which nothing is known; otherwise null.</summary>
    /// <param name="remembered">The members in the agent's node record, which outlasts <c>member_slots_ttl</c>.</param>
    public virtual string? FindUnknownMember(IEnumerable<KnownMember> remembered) => null;

    /// <summary>Returns clauses on the risks that the operator accepts with the start.</summary>
    public virtual IEnumerable<string> FindWarnings(HaSettings settings) => [];

    /// <summary>
    /// Returns a temporary condition that prevents the start, and that is checked again before each step.
    /// </summary>
    protected virtual string? FindOwnObstacle() => null;

    /// <summary>Returns a condition that is checked only when the operation is started.</summary>
    protected virtual string? FindOwnRefusal(HaSettings settings) => null;

    protected static string? DescribeDown(string? member) =>
        member is null ? null : $"{member} is not running; see haagentctl doctor";

    protected static string DescribeMissingStandby(HaSettings settings) =>
        settings.Sync.IsStrict ? "commits wait" : "commits are not replicated synchronously";

    /// <summary>
    /// Describes a member that is expected, but has no key in the DCS. A drained member may be absent.
    /// </summary>
    protected string? FindMissingMember(HaSettings settings)
    {
        var drained = cluster.Operations.State.Drained.Select(GetSlot);
        var missing = new ClusterSurvey("", cluster, settings, []).FindMissingMembers().ExceptBy(drained, GetSlot);
        return DescribeDown(missing.FirstOrDefault());

        static string GetSlot(string name) => new NodeName(name).ToSlotName();
    }

    protected string? FindPause() =>
        cluster.Members.Any(member => member.Pause) ? "the cluster is paused; run haagentctl resume" : null;

    protected bool IsSynchronous(Member replica) =>
        cluster.Sync.Voters.Contains(replica.Name.Value, StringComparer.OrdinalIgnoreCase);

    protected bool CanLead(Member replica) => SwitchoverCandidates.CanLead(cluster, replica);

    /// <summary>A member that runs Patroni would never execute its step.</summary>
    protected string? FindPatroni() =>
        GetSteps().FirstOrDefault(step => cluster.FindMember(new(step.Member)) is { RunsHaAgent: false }) is { } found
            ? $"{found.Member} runs Patroni; migrate it to HaAgent first"
            : null;

    /// <summary>Returns whether the member's agent has a key in the DCS. Its server may be down.</summary>
    protected bool IsUp(string member) => cluster.FindMember(new(member)) is not null;

    protected string? FindAbsentLeader() =>
        cluster.LeaderMember is { IsRunning: true } ? null : "no leader is running; see haagentctl why";

    protected string? FindStoppedServer() =>
        DescribeDown(Array.Find(operation.Members, name => cluster.FindMember(new(name)) is not { IsRunning: true }));

    private string? FindAbsentMember(OperationStep step)
    {
        var executor = IsUp(step.Member) ? null : DescribeDown(step.Member);
        return StepType.Of(step).Needs switch
        {
            NeededMembers.All => FindAbsentLeader() ?? FindStoppedServer() ?? executor,
            NeededMembers.Leader => FindAbsentLeader() ?? executor,
            NeededMembers.Executor => executor,
            _ => throw new UnreachableException(),
        };
    }

    private string? FindOtherOperation() =>
        cluster.Operations.GetLast(operation.Slot) switch
        {
            { IsRunning: true, Slot: OperationSlot.Backup } other =>
                $"the {other.Request} is running; wait for it, or run haagentctl operation abort --backup",
            { IsRunning: true } other =>
                $"the {other.Request} is running; wait for it, or run haagentctl operation abort",
            { IsOpen: true } other => other.Describe(),

            // Its record is the only account of what remains to be done. Only another restore makes that irrelevant.
            { IsCutover: true, State: OperationState.Failed } other
                when operation.Request.Kind != OperationKind.Restore =>
                $"the {other.Request} is incomplete; run haagentctl operation resume or abort",
            _ => null,
        };
}
