using System.Text.Json.Nodes;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.StandbyClusters;

/// <summary>Moves the writes to a standby cluster. See docs/adr/0076-switch-between-clusters.md.</summary>
internal sealed class ClusterSwitch(CtlContext from, CtlContext to)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    /// <summary>The target's leader that was seen to have all WAL of the source, and where that WAL ends.</summary>
    private (NodeName Leader, WalPosition Final)? _verified;

    /// <param name="upstream">The section <c>standby_cluster</c> for the demoted cluster; empty to derive it.</param>
    /// <exception cref="CtlException">A step has failed or timed out.</exception>
    public async Task RunAsync(JsonObject upstream)
    {
        from.Terminal.WriteLine(
            "If this is interrupted, repeat the command to finish, or exchange the clusters to go back."
        );
        var (source, target) = await ReadAsync();
        if (source.Standby is null && target.Standby is { } standby)
        {
            upstream = upstream.Count > 0 ? upstream : ListAddresses(target);
            upstream["primary_slot_name"] = (upstream["host"] ?? upstream["port"]) is null ? null : standby.Slot;
            var id = Guid.NewGuid().ToString();
            await target.PatchAsync(new() { ["haagent"] = SetSwitchId(id) });
            await source.PatchAsync(
                new() { ["standby_cluster"] = upstream.WithoutNulls(), ["haagent"] = SetSwitchId(id) }
            );
        }

        var (last, since) = ("", Instant.Now(from.Clock));
        while (await AdvanceAsync() is { } awaited)
        {
            if (awaited != last)
            {
                Report($"waiting: {awaited}");
                last = awaited;
            }

            if (Instant.Now(from.Clock) - since > Timeout)
            {
                throw new CtlException(
                    $"The switchover has not finished: {PrintableText.Escape(awaited)}. See docs/operate/standby-clusters.md."
                );
            }

            await from.SleepAsync(PollInterval);
        }

        Report($"Successfully switched over to cluster \"{to.ClusterName}\"");
    }

    private static JsonObject SetSwitchId(string? id) => new() { [SiteSchema.SwitchId.Key] = id };

    private static JsonObject ListAddresses(SwitchSide side)
    {
        var modes = ClusterConfig.From(side.Cluster).Modes;
        var addresses = side
            .Cluster.Members.Select(member => new ListedMember(member, side.Cluster, modes).Address)
            .Where(address => address is not null)
            .ToList();
        return new()
        {
            ["host"] = string.Join(',', addresses.Select(address => address?.Host)),
            ["port"] = string.Join(',', addresses.Select(address => address?.Port)),
        };
    }

    private async Task<(SwitchSide Source, SwitchSide Target)> ReadAsync() =>
        (await SwitchSide.ReadAsync(from), await SwitchSide.ReadAsync(to));

    /// <returns>What the switchover waits for; null if it is complete.</returns>
    private async Task<string?> AdvanceAsync()
    {
        SwitchSide source,
            target;
        try
        {
            (source, target) = await ReadAsync();
        }
        catch (CtlException e)
        {
            return e.Message; // Writes may have stopped, so a DCS election must not end the command.
        }

        if (source.Standby is not { } standby || (target.Standby is not null && source.SwitchId != target.SwitchId))
        {
            throw new CtlException($"Another command has changed {source.Name}, so this switchover has stopped.");
        }

        if (target.Standby is not null && await PromoteIfCompleteAsync(source, target) is { } obstacle)
        {
            return obstacle;
        }

        if (!target.IsWritable)
        {
            return $"{target.Name} is being promoted";
        }

        var problem = CheckSwitchPoint(target)
            ?? StrictModeCheck.FindProblem(target.Name, target.Cluster, target.Config);
        if (problem is not null)
        {
            return problem;
        }

        var isFollowing =
            source.Leader.Answer is { IsStreaming: true } answer && answer.Timeline == target.Leader.Answer?.Timeline;
        if (standby.Address != "" && !isFollowing)
        {
            return $"{target.Name} accepts writes, but {source.Name} does not stream from it yet";
        }

        // The slot has no consumer in this cluster any more, and would retain WAL forever.
        var cleanup = new JsonObject { ["haagent"] = SetSwitchId(null) };
        if (standby.Slot is { } slot && source.Config["slots"] is JsonObject slots && slots.ContainsKey(slot))
        {
            cleanup["slots"] = new JsonObject { [slot] = null };
        }

        await source.PatchAsync(cleanup);
        return null;
    }

    /// <returns>Why the target cannot be promoted yet; null if its promotion was requested.</returns>
    private async Task<string?> PromoteIfCompleteAsync(SwitchSide source, SwitchSide target)
    {
        foreach (var side in (SwitchSide[])[source, target])
        {
            if (
                side.Leader
                    is not {
                        Role: "standby_leader",
                        Answer: { InRecovery: true, IsReplayingLocalWal: false, Position.IsKnown: true }
                    }
                || side.Survey.Reports.Any(report => report.Answer is { InRecovery: false })
            )
            {
                return $"{side.Name} is being demoted";
            }
        }

        if (await target.CheckPromotionAsync(isSourceDemoted: true) is { Status: not 200 } refusal)
        {
            return refusal.Describe();
        }

        // The target's WAL ends with a shutdown checkpoint, but possibly that of an earlier shutdown. After a clean
        // shutdown, the source starts recovery at its latest checkpoint, so its LSN covers all of its commits.
        var final = source.Survey.Reports.Max(report => report.Answer?.Position ?? Lsn.Unknown);
        if (target.Survey.LeaderPosition < final)
        {
            return $"{target.Name} is at {target.Survey.LeaderPosition}, and the final LSN is {final}";
        }

        var promotion = new JsonObject { ["standby_cluster"] = null, ["haagent"] = SetSwitchId(null) };
        if (source.Standby?.Slot is { } slot)
        {
            promotion["slots"] = new JsonObject { [slot] = new JsonObject { ["type"] = "physical" } };
        }

        // The first write makes a concurrent or delayed promotion in the opposite direction fail.
        Report($"{target.Name} has the final LSN {final}");
        _verified = (target.Cluster.LeaderName, new(target.Leader.Answer?.Timeline ?? default, final));
        await source.PatchAsync([]);
        await target.PatchAsync(promotion);
        return null;
    }

    /// <summary>Checks that no WAL was lost if a member other than the verified one has been promoted.</summary>
    /// <returns>What the check waits for; null if it has passed.</returns>
    private string? CheckSwitchPoint(SwitchSide target)
    {
        if (_verified is not var (leader, final) || leader == target.Cluster.LeaderName)
        {
            return null;
        }

        if (target.Cluster.History?.FirstOrDefault(line => line.ParentTimeline == final.Timeline) is not { } end)
        {
            return $"{target.Name} has another leader, which has not published its history yet";
        }

        return end.SwitchPoint >= final.Lsn
            ? null
            : throw new CtlException(
                $"{target.Name} has failed over at {end.SwitchPoint}, before the final LSN {final.Lsn}, and lacks the commits in between. Stop the agents of {from.ClusterName} to keep its data from being rewound."
            );
    }

    private void Report(string progress) =>
        from.Terminal.WriteLine($"{from.FormatCurrentTime()} {PrintableText.Escape(progress)}");
}
