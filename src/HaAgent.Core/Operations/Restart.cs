using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>A restart of PostgreSQL that an operator asked for: stop in order, then start as what it was.</summary>
/// <param name="RequestId">Of whoever waits for its end; 0: nobody does.</param>
/// <param name="AsPrimary">What the server was when it was asked for.</param>
/// <param name="Timeout">How long the start may take; null: <c>primary_start_timeout</c>.</param>
public sealed record Restart(long RequestId, bool AsPrimary, TimeSpan? Timeout) : Operation
{
    /// <summary>The server has ended: it is to be started.</summary>
    public bool IsStopped { get; private init; }

    /// <summary>Of the postmaster that is to end; 0: none ran.</summary>
    public int Pid { get; private init; }

    /// <summary>How it ended; null: it is under way.</summary>
    public RestartOutcome? Outcome { get; private init; }

    public override string Label => JobSpec.Restart;

    public override bool IsAskedFor => true;

    public override bool IsAboutToStop => !IsStopped && !IsOver;

    public override bool IsOver => Outcome is not null;

    public override PostgresState? StateToShow(NodeView v) =>
        !v.Running() || v.Job is { Label: JobSpec.Restart } ? PostgresState.Restarting : null;

    /// <summary>May it begin?</summary>
    internal static Verdict Judge(NodeView v, RestartFilter filter)
    {
        if (!filter.Matches(v))
        {
            return new Verdict.Refused(503, "restart conditions are not satisfied");
        }

        if (Requests.WhyBusy(v) is { } busy)
        {
            return busy;
        }

        // Another may have been promoted meanwhile: to start this one as primary is the operator's own deed.
        var wasPrimary = !v.Running() && v.Directory() is { HasStandbySignal: false };
        if (!v.HasLease() && (v.MayBeWritable() || (v.Paused() && wasPrimary)))
        {
            return new Verdict.Refused(
                503,
                "restart failed: PostgreSQL is a primary here and this node does not hold the leader key"
            );
        }

        return v.Running() || v.MayBeStarted()
            ? new Verdict.Admitted()
            : new Verdict.Refused(
                503,
                "restart failed: PostgreSQL cannot be started from this data directory (see the member's log); it may need a reinitialize"
            );
    }

    /// <summary>An admitted request, or a scheduled one whose time has come.</summary>
    /// <param name="requestId">0: nobody waits for its end.</param>
    public static Restart Of(NodeView v, long requestId, TimeSpan? timeout) =>
        new(requestId, AsPrimary: v.Running() ? v.IsPrimary() : v.HasLease() && v.Settings.Standby is null, timeout)
        {
            IsStopped = !v.Running(),
            Pid = v.Postgres.Process is ServerProcess.Running { Pid: var pid } ? pid : 0,
        };

    /// <summary>
    /// The stop. The start comes from the rules for a stopped server, which know what else has to be done first; only in a pause it comes from here.
    /// </summary>
    internal static readonly ImmutableArray<Rule> Rules =
    [
        new("O18", v =>
            v.State.Operation is Restart { IsStopped: false } && SyncRelease.Until(v) is { } until
                ? new Wait(ReasonId.AwaitsSyncRelease, until)
                : null
        ),
        new("O20", v =>
            v.State.Operation is Restart { IsStopped: false }
            && v.Running()
            && v.Directory() is not null
            && !v.Guard.Fired
                ? new StartJob(
                    new JobSpec.StopForRestart(
                        Checkpoint: v.IsPrimary(),
                        v.IsPrimary() ? Switchover.StopLimit(v) : null
                    ),
                    ReasonId.RestartBegins
                )
                : null
        ),
        // If the lease was lost on the way, it comes up as a standby, which does no harm and can be promoted; but not while the store is silent.
        new("O30", v => v.State.Operation is Restart { IsStopped: true } restart
            && v.Paused()
            && !v.Running()
            && v.MayBeStarted()
            && !v.Guard.Fired
                ? restart.AsPrimary && v.HasLease()
                    ? Begin.Primary(v, Begin.StartTimeout(v), JobSpec.Restart, ReasonId.RestartStarts)
                    : restart.AsPrimary && v.StoreIsSilent()
                        ? null
                        : new StartJob(
                            new JobSpec.StartReplica(v.Upstream(), Begin.StartTimeout(v), JobSpec.Restart),
                            ReasonId.RestartStarts
                        )
                : null),
    ];

    internal override Operation? After(NodeEvent happened, NodeState state) =>
        happened switch
        {
            Observed { Seen: { Job: null } seen } => AfterLook(seen with { State = state }),
            JobEnded { Job: JobSpec.StopForRestart, Result: JobResult.Done } => this with { IsStopped = true },
            JobEnded { Job: JobSpec.StopForRestart } => Ended(RestartOutcome.Failed),
            JobEnded
            {
                Job: JobSpec.StartPrimary or JobSpec.StartReplica,
                Result: JobResult.Started { Outcome: StartOutcome.TooLate }
            } => this, // tried again, under another lease
            JobEnded { Job: JobSpec.StartPrimary or JobSpec.StartReplica } ended => Ended(
                AsPrimary == ended.Job is JobSpec.StartPrimary ? OutcomeOf(ended.Result) : RestartOutcome.Failed
            ),
            _ => this,
        };

    private Restart AfterLook(NodeView v)
    {
        // Fenced, or told to end: the server that was to be restarted is not that server any more.
        var isPointless =
            v.State.Server.IsBeingFenced
            || v.State.ShutdownRequested
            || v.Guard.Fired
            || (IsStopped && !v.Running() && !v.MayBeStarted());
        var startedBySomebody = IsStopped && v.Postgres.Process is ServerProcess.Running { Pid: var pid } && pid != Pid;
        return isPointless ? Ended(RestartOutcome.Failed)
            : startedBySomebody ? Ended(RestartOutcome.Done)
            : this with { IsStopped = IsStopped || !v.Running() };
    }

    private Restart Ended(RestartOutcome outcome) => this with { Outcome = outcome };

    private static RestartOutcome OutcomeOf(JobResult result) =>
        result switch
        {
            JobResult.Started { Outcome: StartOutcome.Running } => RestartOutcome.Done,
            JobResult.Started { Outcome: StartOutcome.StillStarting } => RestartOutcome.StillStarting,
            _ => RestartOutcome.Failed,
        };
}

/// <summary>How a restart ended.</summary>
public enum RestartOutcome
{
    Done,
    StillStarting,
    Failed,
}
