using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// Simulates pg_rewind, and the single-user crash recovery that must run first after an unclean shutdown.
/// </summary>
internal static class SimPgRewind
{
    public const string SingleUserProcessName = "postgres --single";
    public const string NotNeeded = "no rewind required";

    /// <summary>Runs crash recovery in single-user mode on the current timeline, and then shuts down cleanly.</summary>
    public static SimTool RunSingleUserRecovery(SimPostgresServer server, Action<string?> onExit)
    {
        var tool = new SimTool(server, SingleUserProcessName, onExit);
        var directory = server.Directory;
        directory.HasStandbySignal = false;
        directory.ReadBackupLabel();
        directory.State = ControlState.InCrashRecovery;
        server.World.Count("single-user recovery");
        tool.Process.After(server.Faults.NextCrashRecoveryTime(), () =>
        {
            if (server.Faults.DiskFullError is { } diskError)
            {
                tool.Exit(diskError);
                return;
            }

            var isConsistent =
                directory.MinimumRecoveryEnd is not { } minimum
                || directory.Branch!.Includes(minimum.Branch, minimum.At, directory.Written);
            if (directory.IsPartiallyRewound || !isConsistent)
            {
                tool.Exit("WAL ends before consistent recovery point");
                return;
            }

            var branch = directory.Branch!;
            if (branch.Writer != server || branch.End != directory.Flushed)
            {
                branch = server.Environment.NewBranch(branch.TimelineId, branch, directory.Flushed, server);
                directory.Branch = branch;
            }

            var at = directory.Flushed;
            var record = new SimCheckpoint(branch, at, at, new(at.Value + SimCheckpoint.Length));
            branch.Extend(record.End);
            branch.Add(record);
            directory.Checkpoint = record;
            directory.Written = directory.Flushed = record.End;
            directory.MinimumRecoveryEnd = null;
            directory.State = ControlState.ShutDown;
            server.ShutdownSwitchLsn = Lsn.Unknown;
            tool.Exit(null);
        });
        return tool;
    }

    /// <summary>Starts pg_rewind.</summary>
    /// <param name="onExit">
    /// Receives null on success, <see cref="NotNeeded"/> if there was nothing to do, or an error message.
    /// </param>
    public static SimTool Rewind(SimPostgresServer target, string sourceUrl, Action<string?> onExit)
    {
        var tool = new SimTool(target, "pg_rewind", onExit);
        tool.Process.After(target.Random.Milliseconds(20, 150), () =>
        {
            if (
                target.Environment.Find(sourceUrl) is not { Instance.IsServingPrimary: true } source
                || !target.World.Network.AreConnected(target.Host.Name, source.Host.Name)
            )
            {
                Fail(target, tool, "could not connect to the source");
            }
            else if (CheckPreconditions(target, source) is { } error)
            {
                if (error == NotNeeded)
                {
                    target.World.Count("rewind not needed");
                    tool.Exit(error);
                }
                else
                {
                    Fail(target, tool, error);
                }
            }
            else
            {
                CopyFromSource(target, source, tool);
            }
        });
        return tool;
    }

    /// <summary>
    /// Returns the timeline that pg_rewind derives from pg_control. Since PostgreSQL 16, pg_rewind also considers the
    /// minimum recovery point.
    /// </summary>
    private static Timeline GetControlFileTimeline(SimPostgresServer server)
    {
        var timeline = server.Directory.Checkpoint!.Branch.TimelineId;
        return
            server.Environment.MajorVersion >= 16
            && server.Directory.MinimumRecoveryEnd is { } minimum
            && minimum.Branch.TimelineId > timeline
            ? minimum.Branch.TimelineId
            : timeline;
    }

    private static string? CheckPreconditions(SimPostgresServer target, SimPostgresServer source)
    {
        var directory = target.Directory;
        if (directory.SystemIdentifier != source.Directory.SystemIdentifier)
        {
            return "source and target are from different systems";
        }

        if (
            target.Instance is not null
            || directory.State is not (ControlState.ShutDown or ControlState.ShutDownInRecovery)
        )
        {
            return "the target must be shut down cleanly";
        }

        if (GetControlFileTimeline(target) == GetControlFileTimeline(source))
        {
            return NotNeeded;
        }

        if (
            directory.Branch!.FindForkPoint(directory.Flushed, source.Directory.Branch!, source.Directory.Flushed)
            is not { } fork
        )
        {
            return "could not find common ancestor";
        }

        if (GetTargetWalEnd(directory) <= fork.At)
        {
            return NotNeeded;
        }

        return fork.Branch.FindLastCheckpoint(fork.At).Redo < directory.OldestLsn
            ? "could not find previous WAL record"
            : null;
    }

    /// <summary>
    /// Returns the end of the last checkpoint record or the minimum recovery point, whichever is later. pg_rewind
    /// ignores later WAL.
    /// </summary>
    private static Lsn GetTargetWalEnd(SimDirectory directory) =>
        Lsn.Max(directory.Checkpoint!.End, directory.MinimumRecoveryEnd is { } minimum ? minimum.At : Lsn.Unknown);

    private static void CopyFromSource(SimPostgresServer target, SimPostgresServer source, SimTool tool)
    {
        target.Log($"rewind from {source.Name} begins");
        target.Environment.RaiseRewindStarted(target, source);
        var directory = target.Directory;
        var sourceDirectory = source.Directory;
        // The preconditions guarantee a fork point.
        var fork = directory
            .Branch!.FindForkPoint(directory.Flushed, sourceDirectory.Branch!, sourceDirectory.Flushed)!
            .Value;
        var copiedLsn = sourceDirectory.Flushed;
        var fails = target.Faults.FailNextRewind || (directory.IsPartiallyRewound && target.Random.NextBool(0.5));
        target.Faults.FailNextRewind = false;
        directory.IsPartiallyRewound = true;
        new SimFileTransfer(target, source, tool).Run(target.Random.Seconds(0.2, 5), problem =>
        {
            problem ??= fails ? "could not open a WAL file" : target.Faults.DiskFullError;
            if (problem is not null)
            {
                Fail(target, tool, problem);
                return;
            }

            directory.IsPartiallyRewound = false;
            directory.WasReplaced = true;
            directory.Branch = sourceDirectory.Branch;
            directory.HighestKnownTimeline = sourceDirectory.HighestKnownTimeline;
            directory.DynamicConfig = sourceDirectory.DynamicConfig;
            directory.Written = directory.Flushed = copiedLsn;
            directory.MinimumRecoveryEnd = (sourceDirectory.Branch!, sourceDirectory.Flushed);
            directory.Checkpoint = sourceDirectory.Checkpoint; // pg_rewind installs the source's control file.
            directory.LabelCheckpoint = fork.Branch.FindLastCheckpoint(fork.At);
            directory.OldestLsn = Lsn.Max(sourceDirectory.OldestLsn, directory.LabelCheckpoint.Redo);
            directory.HasBackupLabel = true;
            directory.Slots.Clear();
            directory.State = ControlState.InArchiveRecovery;
            target.Log($"is rewound to {fork.Branch}:{fork.At} and copied from {source.Name} up to {copiedLsn}");
            target.World.Count("rewind done");
            tool.Exit(null);
        });
    }

    private static void Fail(SimPostgresServer target, SimTool tool, string problem)
    {
        target.Log($"rewind failed: {problem}");
        target.World.Count("rewind failed");
        tool.Exit(problem);
    }
}
