using HaAgent.Core.Node;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using static HaAgent.Model.Findings.FindingCatalog;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Finds the problems of the agent, its DCS, its settings and its archiving. The functions are pure.</summary>
internal static class AgentProblems
{
    public static IEnumerable<Finding> Find(NodeView view, AdviceCommands commands)
    {
        foreach (var stall in view.Postgres.Stalls.Where(stall => stall.IsReportable))
        {
            yield return DescribeStall(view, stall, commands);
        }

        if (view.IsDcsUnavailable())
        {
            var cause = view.Dcs is DcsReading.Unavailable { Failure: DcsFailure.NameResolution }
                ? "the DCS is unreachable, and the DNS lookup of its host name fails"
                : "the DCS is unreachable from this member";
            yield return DcsUnreachable
                .Critical(cause, "Check the DCS and the network.", command: null)
                .ForRole(view.State.Dcs.Last?.LeaderName == view.Self);
        }

        foreach (var record in NewerRecords.FindAll(view))
        {
            yield return RecordTooNew.Critical(
                view.Describe(NewerRecords.ToReason(record)),
                Waits.NewerFormat.Advice,
                commands.ShowVersions()
            );
        }

        foreach (var finding in FindArchiveProblems(view, commands))
        {
            yield return finding;
        }

        // With a longer ttl, a restart of the DCS should not cause an alert, so the warning is only logged.
        if (view.State.Dcs.ShortTiming.IsActive && view.State.Housekeeping.MarginProblem is { } margin)
        {
            yield return DcsLatency.Warning(margin, "Reduce the load, or raise ttl.", command: null);
        }

        if (view.HasGuardFailedToStart())
        {
            const string Cause =
                "the lease guard is not running, so nothing would stop a primary here if its agent failed";
            const string Advice = "Remove the cause. If the run directory was full, then restart the agent.";
            yield return GuardMissing.Critical(Cause, Advice, AdviceCommands.ShowAgentLog());
        }

        foreach (var finding in FindSettingProblems(view, commands))
        {
            yield return finding;
        }
    }

    public static Finding? FindSubstituteDcs(NodeView view)
    {
        // After a recovery, the former etcd is marked as abandoned if it returns.
        var record = view.State.Data.Record;
        var isRecovered = record.AbandonedDcs != 0 && record.AbandonedDcs == record.PreviousDcs;
        return view.State.Dcs.UsesSubstituteServer && !isRecovered
            ? DcsReplaced.Critical(
                "a single etcd server has replaced several, whose agents may have another primary",
                "Make sure that the other etcd servers are stopped. Then add them to this one as new, empty members.",
                command: null
            )
            : null;
    }

    private static Finding DescribeStall(NodeView view, Stall stall, AdviceCommands commands)
    {
        var (remedy, command) = stall.Slot switch
        {
            OperationSlot.Backup => ("abort it", commands.AbortBackup()),
            OperationSlot.Runbook => ("abort it", commands.AbortOperation()),
            _ => ("kill its process", AdviceCommands.ShowAgentLog()),
        };
        var times = $"for {stall.Duration.TotalSeconds:0} s; it is canceled after {stall.Limit.TotalSeconds:0} s";
        var finding = WorkStalled.Warning(
            $"{stall.Work} shows no progress",
            stall.IsObserved ? times : $"{times}, because it may be waiting for a disk, a checkpoint or another host",
            $"If it hangs, {remedy}. If the wait is expected, raise haagent.stall_timeout.",
            command
        );
        if (view.GetHold() is { StopsServers: true } && view.Cluster?.LeaderMember is not { IsRunning: true })
        {
            return finding with
            {
                Question = Question.Writes,
                Severity = Severity.Critical,
                Advice = "Abort it to start the servers again.",
            };
        }

        return stall.Slot == OperationSlot.Backup ? finding with { Question = Question.Restore } : finding;
    }

    private static IEnumerable<Finding> FindArchiveProblems(NodeView view, AdviceCommands commands)
    {
        if (view.Settings.IsArchivingSuspended)
        {
            yield return ArchiveSuspended.Warning(
                "WAL is not archived, because this cluster was created from a backup and has its source's archive",
                "Configure another archive, or make sure that the source is gone. Then resume archiving and take a backup.",
                commands.ForceSetting(ArchiveSchema.IsSuspended.Path, "false")
            );
        }

        // The files cannot be archived while a cutover keeps all servers stopped.
        var awaitsPrimary = view.IsCuttingOver() && view.Cluster?.Operations.Last?.Phase != CutoverPhase.Serving;
        var count = view.Postgres.UnarchivedWalFiles;
        if (count > 0 && !awaitsPrimary)
        {
            yield return ArchiveIncomplete.Critical(
                $"{count} WAL file(s) from before the last change of the primary are not archived yet",
                "Fix archive_command or its destination. The agent keeps trying.",
                AdviceCommands.ShowAgentLog()
            );
        }
    }

    private static IEnumerable<Finding> FindSettingProblems(NodeView view, AdviceCommands commands)
    {
        if (
            view.HasLease()
            && view.State.Dcs.ShortTiming.BlockingMember is { IsNone: false }
            && TimingStatus.DescribeObstacle(view) is { } obstacle
        )
        {
            const string Cause = "the configured short timing is not in force";
            yield return TimingBlocked.Warning(Cause, obstacle, "Migrate all members to HaAgent.", command: null);
        }

        foreach (var setting in view.Settings.InvalidSettings)
        {
            var cause = $"the dynamic setting {setting.Key} is invalid";
            yield return SettingInvalid
                .Warning(cause, "Correct it.", commands.EditConfig())
                .WithDetail(setting.Message);
        }
    }
}
