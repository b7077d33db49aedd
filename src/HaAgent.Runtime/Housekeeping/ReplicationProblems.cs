using HaAgent.Core.Node;
using HaAgent.Core.Rules.Sync;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using static HaAgent.Model.Findings.FindingCatalog;
using static HaAgent.Runtime.Housekeeping.FindingFactory;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Finds the problems of synchronous and cascading replication. The functions are pure.</summary>
internal static class ReplicationProblems
{
    public static Finding? FindSyncProblem(NodeView view)
    {
        if (view.HasLease() && view.State.Replication.Distrusted.Problem is { } problem)
        {
            return ReportSenders(NoSyncStandby, $"{problem}; that name cannot be a synchronous standby");
        }

        if (FrozenWalSenders.FindWithStalePriority(view) is { } frozen)
        {
            var cause = $"the WAL sender with PID {frozen.Pid} is frozen, so {frozen.ApplicationName} receives no WAL";
            var resume = AdviceCommands.Signal("CONT", $"{frozen.Pid}");
            return WalSenderFrozen.Warning(cause, "Resume the process, and find out what has stopped it.", resume) with
            {
                Peer = frozen.ApplicationName,
            };
        }

        if (view.HasValidAuthority() && SyncPolicy.FindStalledStandby(view) is { } stalled)
        {
            return ReportSenders(CommitsBlocked, $"the synchronous standby {stalled} confirms no WAL");
        }

        // An upgrade makes commits wait briefly for the first replica, even without synchronous_mode_strict.
        var isPlanned = view.Cluster?.Operations.AwaitsLinkedReplica() == true;
        if (SyncPolicy.AreCommitsBlocked(view) == true && !isPlanned)
        {
            const string Cause =
                "commits are blocked: no synchronous standby is available, and synchronous_mode_strict is on";
            return AskOperator(view, CommitsBlocked, Cause, Waits.StrictMode, view.Self);
        }

        // That check knows where the parameter is set, so its finding has the better remedy.
        var isReportedByCheck = view.CheckFindings.Any(finding => finding.Kind == CommitsWaiting);
        if (UnmanagedStandbys.BlockCommits(view) && !isPlanned && !isReportedByCheck)
        {
            return CommitsBlocked.Critical(
                "commits are blocked: a standby in synchronous_standby_names is missing or confirms no WAL",
                $"synchronous_standby_names is '{view.Sql()?.SynchronousStandbyNames}'",
                "Start that standby, and point it at this server. If it is gone, remove it from the parameter.",
                command: null
            );
        }

        return view.HasLease() && view.State.Housekeeping.StandbyShortfall is { } shortfall
            ? ReportSenders(NoSyncStandby, shortfall)
            : null;

        static Finding ReportSenders(FindingKind kind, string cause) =>
            kind.Create(GetSeverity(kind), cause, evidence: null, "Check the standbys.", command: null);
    }

    public static Finding? FindCascadeCycle(NodeView view) =>
        view.HasOtherLeader() && view.Cluster?.IsInCascadeCycle(view.Self, view.Settings.Tags) == true
            ? CascadeCycle.Warning(
                "the replicatefrom tags form a cycle, so this member follows the leader",
                "Correct or remove the tag, and reload the agent.",
                command: null
            )
            : null;

    /// <summary>Makes a problem that keeps this member from streaming critical if all commits wait for it.</summary>
    public static Finding? NoteBlockedCommits(NodeView view, Finding? problem)
    {
        var commitsNeedStandby =
            view.Settings.Sync.IsOn && view.Settings.Sync.IsStrict && view.Settings.Standby is null;
        if (problem is null || !commitsNeedStandby)
        {
            return problem;
        }

        var hasStandby = view.Cluster?.Members.Any(member => member.IsStreaming && !member.Tags.NoSync) == true;
        return hasStandby || !view.HasOtherLeader()
            ? problem
            : problem with
            {
                Severity = Severity.Critical,
                Cause = $"{problem.Cause}; this blocks all commits, because strict mode has no other standby",
            };
    }
}
