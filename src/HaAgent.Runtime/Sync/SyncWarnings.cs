using HaAgent.Core.Node;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Sync;

/// <summary>
/// Logs problems with synchronous replication. Each problem is logged once, because it may last for days.
/// </summary>
internal sealed class SyncWarnings(ILogger logger)
{
    /// <summary>The values that this leader has sent to <c>/sync</c> since it last saw the key change.</summary>
    private readonly HashSet<string> _expected = [];
    private readonly RepeatFilter _repeats = new();
    private string? _lastSync;
    private bool _areCommitsBlocked;
    private (string? Text, Instant Since) _pendingShortfall;

    /// <summary>
    /// A description of the shortfall of synchronous standbys, once the shortfall has lasted for <c>ttl</c>; otherwise
    /// null.
    /// </summary>
    public string? Shortfall { get; private set; }

    public void Update(NodeView view)
    {
        var isPlanned = view.Cluster?.Operations.AwaitsLinkedReplica() == true;
        if (!isPlanned && SyncPolicy.AreCommitsBlocked(view) is { } isBlocked && isBlocked != _areCommitsBlocked)
        {
            _areCommitsBlocked = isBlocked;
            if (isBlocked)
            {
                SyncLog.CommitsDelayed(logger);
            }
        }

        LogIfChanged("distrusted", view.State.Replication.Distrusted.Problem, SyncLog.StandbyNameAmbiguous);
        LogIfChanged("stalled", StalledStandbys.GetNames(view).FirstOrDefault(), SyncLog.StandbyStalled);
        // If the DCS or PostgreSQL could not be read, leave these two warnings unchanged.
        if (view.Cluster is { } cluster && view.Sql() is { } sql)
        {
            CheckShortfall(view, cluster, sql);
            if (view.IsMemberListComplete())
            {
                LogIfChanged("not a member", FindNonMemberStandby(view, cluster), SyncLog.StandbyIsNotMember);
            }
        }

        CheckExternalEdits(view);
    }

    /// <summary>
    /// Registers a change that this node is about to make, so that the change is not reported as an external edit.
    /// </summary>
    public void ExpectChange(NodeView view, SyncPolicy.SyncChange change)
    {
        if (change is SyncPolicy.SyncChange.SetStandbyNames)
        {
            return;
        }

        var expected = change is SyncPolicy.SyncChange.WriteSyncKey sync
            ? new SyncState(view.Self, sync.Quorum, sync.Standbys, Version: default)
            : SyncState.Off;
        _expected.Add(Describe(expected));
    }

    private static string? FindNonMemberStandby(NodeView view, ClusterState cluster) =>
        view.HasLease()
            ? cluster.Sync.Voters.FirstOrDefault(name =>
                !cluster.Members.Any(member =>
                    string.Equals(member.Name.Value, name, StringComparison.OrdinalIgnoreCase)
                )
            )
            : null;

    private static string Describe(SyncState sync)
    {
        if (!sync.IsActive || sync.IsUnreadable)
        {
            return "empty or invalid";
        }

        var standbys = string.Join(',', sync.Voters.Order(StringComparer.Ordinal));
        return $"leader {sync.Leader}, quorum {sync.Quorum}, standbys [{standbys}]";
    }

    /// <summary>Describes a shortfall of eligible standbys; null if there is none.</summary>
    private static string? DescribeShortfall(NodeView view, ClusterState cluster)
    {
        var wanted = view.Settings.Sync.NodeCount;
        var eligible = cluster.Members.Count(member =>
            member.Name != view.Self && SyncCandidates.MayBeSynchronous(member)
        );

        // In strict mode without standbys, commits block. A separate warning covers that case.
        if (eligible >= wanted || (eligible == 0 && view.Settings.Sync.IsStrict))
        {
            return null;
        }

        if (eligible == 0)
        {
            return "synchronous_mode is on, but no member can be a synchronous standby, so commits are asynchronous";
        }

        return $"synchronous_node_count is {wanted}, but only {eligible} of the members can be synchronous";
    }

    /// <summary>
    /// Logs a shortfall of standbys once it has lasted for <c>ttl</c>. The delay avoids a warning when a member is
    /// briefly missing during a restart or a switchover.
    /// </summary>
    private void CheckShortfall(NodeView view, ClusterState cluster, SqlReading.Answered sql)
    {
        var current =
            view.Settings.Sync.IsOn && view.HasLease() && !sql.InRecovery ? DescribeShortfall(view, cluster) : null;
        _pendingShortfall = current == _pendingShortfall.Text ? _pendingShortfall : (current, view.At);
        if (current is null || view.At >= _pendingShortfall.Since + view.Settings.Ttl)
        {
            Shortfall = current;
            LogIfChanged("shortfall", current, SyncLog.TooFewStandbys);
        }
    }

    private void CheckExternalEdits(NodeView view)
    {
        var isSyncLeader = view.Settings.Sync.IsOn && view.HoldsLock() && view.GetHold() is null;
        var current =
            isSyncLeader && view.State.Dcs.Rollback is null && view.Cluster is { } cluster
                ? Describe(cluster.Sync)
                : null;
        if (current is not null && _lastSync is not null && current != _lastSync)
        {
            if (!_expected.Contains(current))
            {
                SyncLog.SyncEditedExternally(logger, current);
            }

            // Clear the set only when /sync changes, because a write sent before a DCS outage may arrive late.
            _expected.Clear();
        }

        _lastSync = current;
    }

    private void LogIfChanged(string subject, string? current, Action<ILogger, string> log)
    {
        if (_repeats.IsNew(subject, current))
        {
            log(logger, current);
        }
    }
}
