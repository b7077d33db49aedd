using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.StandbyClusters;

/// <summary>The checks before a <see cref="ClusterSwitch"/> begins or continues. They change no setting.</summary>
internal sealed class ClusterSwitchCheck(SwitchSide source, SwitchSide target)
{
    private readonly List<DryRunCheck> _checks = [];

    private bool HasPassed => _checks.TrueForAll(check => check.Status != DryRunStatus.Failed);

    public async Task<DryRunResult> RunAsync(bool allowsSlotLoss)
    {
        CheckCluster(source);
        CheckCluster(target);
        FailIf(
            source.Cluster.Initialize != target.Cluster.Initialize,
            "The clusters have different system identifiers."
        );
        FailIf(
            source.Cluster.Members.Any(member => member.ApiUrl == target.Cluster.LeaderMember?.ApiUrl),
            "Both names refer to the same cluster."
        );
        FailIf((source.Standby ?? target.Standby) is null, $"{target.Name} is not a standby cluster.");
        FailIf(
            source.Standby is not null
                && target.Standby is not null
                && (source.SwitchId is null || source.SwitchId != target.SwitchId),
            "Both are standby clusters, and there is no switchover to resume. See promote-cluster."
        );
        FailIf(
            source is { Standby: not null, SwitchId: null } && target.Standby is null,
            $"{source.Name} is already a standby cluster, and {target.Name} a primary cluster."
        );
        if (HasPassed && source.Standby is null)
        {
            await CheckUnloggedTablesAsync();
            CheckSlots(allowsSlotLoss);
            await CheckReplicationAsync();
        }

        if (target.Standby is not null)
        {
            // After the demotion, a refusal would leave both clusters without writes.
            CheckReplicasOfTarget(source.Standby is null ? DryRunStatus.Failed : DryRunStatus.Warning);
        }

        string[] steps =
        [
            $"Demote {source.Name}. Its primary shuts down cleanly, and writes stop.",
            $"Verify that {target.Name} has all WAL up to the final LSN.",
            $"Promote {target.Name}.",
            $"Wait until {target.Name} accepts writes and {source.Name} follows it.",
        ];
        var remaining = (source.Standby, target.Standby) switch
        {
            (null, _) => steps,
            (_, null) => steps[^1..],
            _ => steps[1..],
        };
        return HasPassed
            ? new(true, $"The writes would move from {source.Name} to {target.Name}.", [], [.. _checks], [.. remaining])
            : new(false, "The switchover would fail.", [], [.. _checks], []);
    }

    private void CheckCluster(SwitchSide side)
    {
        var problem = side switch
        {
            { Cluster.LeaderMember: null } => "has no leader",
            { Leader.Error: { } error } => $"has a leader that does not respond: {error.TrimEnd('.')}",
            { Leader.IsPatroni: true } => "has a leader that runs Patroni. Switch over to an HaAgent member first",
            { Survey.Settings.Pause: true } => "is paused. Resume it first",
            { Cluster.Operations.Last.IsRunning: true } => "is running an operation. Wait for it, or abort it",
            _ => null,
        };
        _checks.Add(
            problem is null
                ? new(DryRunStatus.Ok, $"{side.Name} is led by {side.Leader.Name}.")
                : new(DryRunStatus.Failed, $"{side.Name} {problem}.")
        );
    }

    private void CheckReplicasOfTarget(DryRunStatus severity)
    {
        if (StrictModeCheck.FindProblem(target.Name, target.Cluster, target.Config) is { } problem)
        {
            _checks.Add(new(severity, $"{problem}."));
        }

        // An agent that starts after the promotion was requested no longer knows where to get the remaining WAL.
        var unreachable =
            from member in target.Cluster.Members
            where !member.Tags.NoFailover && target.Survey.GetReport(member.Name).Error is not null
            select member.Name.Value;
        foreach (var name in unreachable.Union(target.Survey.FindMissingMembers()))
        {
            _checks.Add(
                new(
                    severity,
                    $"{name} of {target.Name} is down, and could be promoted without the last commits. Start it, or run haagentctl forget if it is gone."
                )
            );
        }
    }

    private async Task CheckUnloggedTablesAsync()
    {
        var reply = await source.Context.Api.GetBlockersAsync(
            source.Cluster.LeaderMember!,
            source.Context.Cancellation
        );
        if ((reply?.UnloggedTables ?? UnloggedTables.NotReported).Describe() is { } tables)
        {
            _checks.Insert(0, new(DryRunStatus.Warning, $"The switchover would empty {tables}."));
        }
    }

    private void CheckSlots(bool allowsSlotLoss)
    {
        var slot = target.Standby?.Slot;
        var permanent = source.Survey.Settings.PermanentSlots.ToLookup(entry => entry.IsPhysical, entry => entry.Name);
        var lost = permanent[false]
            .Union(source.Cluster.LeaderMember!.Slots)
            .Except(permanent[true])
            .Where(name => name != slot)
            .ToList();
        if (lost.Count > 0)
        {
            _checks.Add(
                new(
                    allowsSlotLoss ? DryRunStatus.Warning : DryRunStatus.Failed,
                    $"These slots do not move to {target.Name}: {string.Join(", ", lost)}. --allow-slot-loss accepts that."
                )
            );
        }

        var canHoldSlot =
            target.Survey.Settings.UseSlots && target.Cluster.Members.All(member => member.Name.ToSlotName() != slot);
        FailIf(
            slot is not null && !canHoldSlot,
            $"{target.Name} cannot provide the slot {slot}. It needs use_slots, and no member of that name."
        );
    }

    private async Task CheckReplicationAsync()
    {
        FailIf(!source.IsWritable, $"{source.Name} has no running primary.");
        FailIf(
            target.Leader.Answer is { ReplayPaused: true }
                || PythonTruth.IsTruthy(StandbyCluster.FindSection(target.Config)?[StandbySchema.ApplyDelay.Key]),
            $"WAL replay in {target.Name} is paused or delayed. Let it catch up first."
        );
        if (source.Survey.Settings.Sync.IsOn && SyncSchema.Mode.ReadOrDefault(target.Config) == SyncMode.Off)
        {
            _checks.Add(new(DryRunStatus.Warning, $"{source.Name} has synchronous_mode, but {target.Name} does not."));
        }

        // Test the REST and PostgreSQL logins now. A failure after the demotion would leave both clusters read-only.
        const int SourceIsWritable = 409;
        var reply = await target.CheckPromotionAsync(isSourceDemoted: false);
        if (reply.Status is not (200 or SourceIsWritable or 412))
        {
            _checks.Add(
                new(DryRunStatus.Failed, $"{target.Name} cannot check for missing commits: {reply.Describe()}.")
            );
        }
        else if (target.Standby?.Address != "")
        {
            FailIf(
                reply.Status != SourceIsWritable,
                $"{target.Name} cannot query the primary of {source.Name}: {reply.Describe()}."
            );
            FailIf(target.Leader.Answer is not { IsStreaming: true }, $"{target.Name} is not streaming.");
            CheckAddressOfSource();
        }

        _checks.Add(CheckPosition());
    }

    /// <summary>This is only a warning, because a host name may lead to the member under another address.</summary>
    private void CheckAddressOfSource()
    {
        var modes = ClusterConfig.From(source.Cluster).Modes;
        var host = new ListedMember(source.Cluster.LeaderMember!, source.Cluster, modes).Address?.Host;
        if (host is not null && target.Standby?.Address.Contains(host, StringComparison.OrdinalIgnoreCase) == false)
        {
            _checks.Add(
                new(
                    DryRunStatus.Warning,
                    $"standby_cluster.host of {target.Name} does not list {host}. A proxy may withhold the last WAL, and leave both clusters read-only."
                )
            );
        }
    }

    private DryRunCheck CheckPosition()
    {
        if (target.Leader.Answer is not { } standby || source.Leader.Answer is not { } primary)
        {
            return new(DryRunStatus.Failed, "The WAL position of a leader is unknown.");
        }

        // LSNs are comparable only on one timeline. A standby cluster cannot follow a restore of its source.
        if (standby.Timeline != primary.Timeline)
        {
            return new(
                DryRunStatus.Failed,
                $"{target.Name} is on timeline {standby.Timeline}, and {source.Name} on {primary.Timeline}. Let it catch up, or create it again if it has diverged."
            );
        }

        var lag = Math.Max(0, source.Survey.LeaderPosition.AheadOf(standby.Replayed).Value);
        return new(
            lag > source.Survey.Settings.MaximumLagOnFailover.Value ? DryRunStatus.Warning : DryRunStatus.Ok,
            $"{target.Name} has {lag} bytes of WAL left to replay."
        );
    }

    private void FailIf(bool hasFailed, string problem)
    {
        if (hasFailed)
        {
            _checks.Add(new(DryRunStatus.Failed, problem));
        }
    }
}
