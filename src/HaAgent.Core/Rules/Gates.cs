using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>What must be settled before the role of the local server matters at all.</summary>
internal static class Gates
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        // Two agents with one name would share one leader key. Most are refused before the loop begins; this one was found after it.
        new("G01", v => v.State.NameIsTaken ? new Exit(1, StopFirst: false, ReasonId.NameTaken) : null),
        // After a firing nothing is begun before the server is gone and the key is known not to be ours.
        new("G02", v => v.Guard.Fired ? new Wait(ReasonId.GuardFired) : null),
        // Nothing becomes writable here without a guard, and nobody waits for a node that cannot start one.
        Rule.Automatic("G04", v =>
            v.Settings.Standby is null
            && !v.MayBeWritable()
            && v.HasLease()
            && !IsHandingOver(v)
            && v.WhyUnguarded() is { } why
                ? new ReleaseLease((v.State.Operation as Switchover)?.FinalPosition ?? default, v.Settings.Ttl, why)
                : null
        ),
        // A server in recovery is not to be promoted, whatever is remembered of it; a primary has its own deadline (F70).
        Rule.Automatic("G06", v =>
            v.Settings.Standby is null
            && v.Guard.MissingSince is not null
            && (!v.MayBeWritable() || v.IsReplica())
            && !IsHandingOver(v)
            && (v.HasLease() || (v.Unlocked() && v.Running()))
                ? new Wait(ReasonId.GuardStarting)
                : null
        ),
        // Moved away or unmounted under a running primary: it must not write on while another is promoted.
        Rule.Automatic("G18", v =>
            v.Postgres.Directory is DataDirectory.Empty && v.MayBeWritable()
                ? new Fence(v.At, ReasonId.DirectoryEmptyWhileLeading)
                : null
        ),
        // A hand-over goes on: whom the key is for may be asked while the disk is silent for a moment, and the final position is known. Without a
        // directory there is nothing that a lease could still be confirmed for.
        new("G20", v =>
            !v.Running()
            && !IsHandingOver(v)
            && (v.HasLease() || (v.HasKey() && v.Postgres.Directory is DataDirectory.Empty))
            && WhatALeaderLacks(v) is { } why
                ? new ReleaseLease(
                    default,
                    v.Postgres.Directory is DataDirectory.Initialized or DataDirectory.Foreign
                        ? v.Settings.Ttl
                        : v.Settings.LoopWait,
                    why
                )
                : null
        ),
        // A rewind that was broken off left pages of two histories, and a server would start from them as if nothing were.
        new("G25", v => v.Postgres.Directory switch
            {
                DataDirectory.Unreadable unreadable when !v.Running() && !IsHandingOver(v) => new Wait(
                    new(ReasonId.DirectoryUnreadable, new() { Text = unreadable.Detail })
                ),
                DataDirectory.Foreign foreign => new Wait(
                    new(ReasonId.DirectoryForeign, new() { Text = foreign.Detail })
                ),
                DataDirectory.Initialized { Damaged: true }
                    when !v.Running() && (v.Paused() || !Repair.MayDiscardNow(v)) => new Wait(
                    ReasonId.DirectoryDamaged
                ),
                _ => null,
            }),
        // Made by this agent and never finished: whatever is in it, no server of this cluster ever ran from it. It must not be started.
        new("G30", v =>
            v.Directory() is { Unfinished: true } && !v.Running()
                ? Begin.Repair(v, new JobSpec.Discard(DiscardReason.CreationFailed, null), ReasonId.DirectoryUnfinished)
                    ?? Begin.WaitForRepair(v, ReasonId.RepairBackOff)
                : null
        ),
        Rule.Automatic("G34", v =>
            v.Directory() is { Unfinished: true } && v.Running()
                ? new StartJob(
                    new JobSpec.Stop("stopping an unfinished server", AtOnce: true),
                    ReasonId.DirectoryUnfinished
                )
                : null
        ),
        new("G50", v => !v.IsForeignCluster() ? null
            : !v.Paused() ? new Exit(1, StopFirst: true, Mismatch(v, ReasonId.SystemIdMismatch))
            : v.HasKey() ? new ReleaseLease(default, v.Settings.LoopWait, Mismatch(v, ReasonId.SystemIdMismatchInPause))
            : new Wait(Mismatch(v, ReasonId.SystemIdMismatchInPause))),
        // First contact with a store that knows no cluster: only the node that is primary (or stopped) may name it. A standby cluster has none.
        Rule.Automatic("G60", v =>
            v.Settings.Standby is null
            && HasNoName(v)
            && v.Unlocked()
            && !v.State.Store.HasJoined
            && v.IsReplica()
            && !v.State.Store.HasRolledBack
            && !IsNameUnreadable(v)
                ? new Exit(1, StopFirst: false, ReasonId.RunningAsReplicaWithoutInitialize)
                : null
        ),
        new("G65", v =>
            HasNoName(v) && MayNameCluster(v) && v.Directory() is { SystemIdentifier: var own }
                ? new WriteInitialize(
                    own,
                    KeyExists: v.Cluster?.Initialize is not null,
                    new(ReasonId.RecordInitialize, new() { Text = own })
                )
                : null
        ),
        // A pause that only the members remember could not be ended: nobody leads, and the tools find nothing to take back. But not before
        // a leader had the time to write down what it knows: one remembers a pause that another has seen end.
        new("G70", v =>
            v.Cluster is { } cluster
            && (cluster.Config is not { } config || config.Loses(v.Settings))
            && (
                (v.HasKey() && v.HasLease())
                || (v.IsLongUnled() && v.Paused() && v.State.Store.HasJoined && cluster.Initialize != "")
            )
                ? new WriteConfig(cluster.ConfigVersion, ReasonId.RestoreConfig)
                : null
        ),
        new("G75", RepairAfterRollback),
    ];

    /// <summary>
    /// In a pause, only a node that was in the cluster restores its name: without it the pause cannot be ended.
    /// </summary>
    private static bool MayNameCluster(NodeView v) =>
        v.Paused()
            ? v.State.Store.HasJoined
                && v.Cluster?.Initialize is null
                && ((v.HasKey() && v.HasLease()) || v.IsLongUnled())
            : v.HasKey() || (v.Unlocked() && !v.State.Store.HasJoined && !IsNameUnreadable(v));

    /// <summary>An unreadable initialize key still shows that a cluster exists. The next leader rewrites it.</summary>
    private static bool IsNameUnreadable(NodeView v) => v.Cluster?.IsUnreadable(DcsRecord.Initialize) == true;

    private static Decision? RepairAfterRollback(NodeView v)
    {
        if (v.Cluster is not { } cluster || v.State.Store.Rollback is not { } rollback)
        {
            return null;
        }

        // A node that merely finds its name in a restored leader key may itself have missed changes.
        var leads = v.HasKey() && v.HasLease() && v.State.Leadership.Origin == LockOrigin.Incumbent;
        if (rollback.StaleConfig == cluster.ConfigVersion && (leads || (v.Paused() && v.IsLongUnled())))
        {
            return new WriteConfig(cluster.ConfigVersion, ReasonId.RepairConfig);
        }

        return leads && v.HasStaleRequest() ? Switchover.Clear(v, ReasonId.RequestFromRollback) : null;
    }

    private static bool IsHandingOver(NodeView v) =>
        v.State.Operation is Switchover { Step: SwitchoverStep.Confirming };

    /// <summary>There is no server here to lead with, nor one that could be started as it is; null: there may be.</summary>
    private static Reason? WhatALeaderLacks(NodeView v) =>
        v.Postgres.Directory switch
        {
            DataDirectory.Unreadable unreadable => new(
                ReasonId.DirectoryUnreadable,
                new() { Text = unreadable.Detail }
            ),
            DataDirectory.Empty => ReasonId.DirectoryEmptyWhileLeading,
            DataDirectory.Foreign => ReasonId.DirectoryForeignWhileLeading,

            // A mount that came back, a copy by somebody's hand: what was acknowledged may not be in it.
            _ when v.State.Server.IsDirectoryReplaced => ReasonId.DirectoryReplacedWhileLeading,
            DataDirectory.Initialized { Damaged: true } => ReasonId.DirectoryDamaged,
            _ => null,
        };

    /// <summary>The store does not know which cluster this is.</summary>
    private static bool HasNoName(NodeView v) =>
        v.Cluster is { HasValidInitialize: false } && v.Directory() is { Unfinished: false };

    private static Reason Mismatch(NodeView v, ReasonId id) =>
        new(id, new() { Text = v.Cluster?.Initialize, OtherText = v.Directory()?.SystemIdentifier });
}
