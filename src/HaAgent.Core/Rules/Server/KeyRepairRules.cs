using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>Rules that repair the cluster's keys in the DCS if they are missing, outdated or orphaned.</summary>
internal static class KeyRepairRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new(
            "G65",
            "Write the system identifier to the DCS if it is missing there or from before an upgrade.",
            WriteMissingSystemId
        ),
        new(
            "G70",
            "Write the dynamic configuration if the DCS has none, and clear a request that a rollback brought back.",
            RepairKeys
        ),
        new("G80", "Delete a leader key that no member has held for one ttl.", DeleteOrphanedLeaderKey),
    ];

    private static Decision? WriteMissingSystemId(NodeView view)
    {
        // The members ignore the old positions in /status only as long as the identifier differs.
        var hasCurrentStatus = view.IsPrimary() && view.HoldsLock() && view.Cluster?.Status.Timeline == view.Timeline();
        var isOutdated = view.IsDcsFromBeforeUpgrade() && hasCurrentStatus;
        var needsWrite = PreconditionRules.IsSystemIdMissingInDcs(view) || isOutdated;
        if (!needsWrite || !MayWriteSystemId(view) || view.Directory() is not { } directory)
        {
            return null;
        }

        var systemId = directory.SystemIdentifier;

        var reason = new Reason(ReasonId.WritingSystemId, new Facts { Text = systemId });
        return new WriteInitializeKey(systemId, KeyExists: view.Cluster?.Initialize is not null, reason);
    }

    private static Decision? RepairKeys(NodeView view) => RestoreMissingConfig(view) ?? RepairAfterRollback(view);

    private static Decision? DeleteOrphanedLeaderKey(NodeView view)
    {
        if (
            view.Cluster?.OrphanedLeaderVersion is not { } version
            || view.State.Dcs.LeaderOrphanedSince is not { } since
        )
        {
            return null;
        }

        // The key may have replaced that of a primary, which can rely on its last renewal for one ttl. A later renewal
        // would have changed the key's version.
        return view.At >= since + view.Settings.Ttl ? new DeleteLeaderKey(version, ReasonId.LeaderKeyOrphaned) : null;
    }

    private static Decision? RestoreMissingConfig(NodeView view)
    {
        if (view.Cluster is not { } cluster)
        {
            return null;
        }

        var hasAllSettings = cluster.Config is { } config && !config.HasLostSettings(view.Settings);
        if (hasAllSettings && !view.Settings.HasUnpublishedSetting)
        {
            return null;
        }

        // During a pause no leader is elected, and an operator cannot end the pause while /config is missing. Any
        // member is therefore allowed to restore /config, but only after one ttl without a leader. A leader must get
        // the chance to write first, because it might know that the pause has already ended.
        var isPausedWithoutLeader = view.IsLeaderlessForTtl() && view.IsPaused();
        var mayRestoreWithoutLock = isPausedWithoutLeader && view.State.Dcs.HasJoined && cluster.Initialize != "";
        return view.HoldsLock() || mayRestoreWithoutLock || NeedsConfigToStart(view, cluster)
            ? new WriteConfig(cluster.ConfigVersion, ReasonId.RestoringConfig)
            : null;
    }

    /// <summary>
    /// A server that cannot start never gets the lock, and the operator needs <c>/config</c> to correct the cause. If
    /// other members are known, one of them gets a ttl to become the leader and to write its own configuration.
    /// </summary>
    private static bool NeedsConfigToStart(NodeView view, ClusterState cluster)
    {
        var hasFailedToStart = view.State.Server.LastStartFailure is not null;
        if (!hasFailedToStart || cluster.Config is not null || !cluster.HasValidInitialize || !view.IsLeaderless())
        {
            return false;
        }

        var isOnlyMember =
            cluster.Members.All(member => member.Name == view.Self)
            && view.State.Data.Record.KnownMembers.All(member => member.Name == view.Self);
        return isOnlyMember || view.IsLeaderlessForTtl();
    }

    private static Decision? RepairAfterRollback(NodeView view)
    {
        if (view.Cluster is not { } cluster || view.State.Dcs.Rollback is not { } rollback)
        {
            return null;
        }

        // Trust only a leader that has actually been the primary under this lock. A node that merely finds its name in
        // a restored leader key may have missed changes to the configuration.
        var isActiveLeader = view.HoldsLock() && view.State.Leadership.Origin == LockOrigin.Incumbent;
        var mayWriteConfig = isActiveLeader || (view.IsPaused() && view.IsLeaderlessForTtl());
        if (rollback.StaleConfigVersion == cluster.ConfigVersion && mayWriteConfig)
        {
            return new WriteConfig(cluster.ConfigVersion, ReasonId.ReplacingRolledBackConfig);
        }

        return isActiveLeader && view.HasRolledBackRequest()
            ? SwitchoverRules.ClearRequest(view, ReasonId.RequestFromRollback)
            : null;
    }

    private static bool MayWriteSystemId(NodeView view)
    {
        if (!view.IsPaused())
        {
            return view.HasLeaderKey() || PreconditionRules.IsFirstContactWithDcs(view);
        }

        // An operator cannot end a pause while the initialize key is missing, so any member restores that key. That
        // includes a restarted agent, which knows of the pause only from the configuration in its data directory.
        return view.Cluster?.Initialize is null && (view.HoldsLock() || view.IsLeaderlessForTtl());
    }
}
