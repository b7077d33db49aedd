using System.Globalization;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Logs problems with synchronous replication. Each problem is logged once, because it may last for days.
/// </summary>
internal sealed class SyncWarnings(ILogger logger)
{
    /// <summary>The values that this leader has sent to <c>/sync</c> since it last saw the key change.</summary>
    private readonly HashSet<string> _expected = [];
    private string? _seen;
    private bool _isDelayed;
    private string? _distrusted;
    private string? _stalled;
    private string? _shortfall;
    private string? _noMember;
    private (string? Text, Instant Since) _short;

    /// <summary>
    /// Describes a shortage of synchronous standbys that has lasted for at least <c>ttl</c>; otherwise null.
    /// </summary>
    public string? Shortfall => _shortfall;

    public void Look(NodeView v)
    {
        if (SyncView.AreCommitsDelayed(v) is { } delayed && delayed != _isDelayed)
        {
            _isDelayed = delayed;
            if (delayed)
            {
                SyncLog.CommitsDelayed(logger);
            }
        }

        Tell(ref _distrusted, v.State.Replication.Distrusted.Problem, SyncLog.Distrusted);
        Tell(ref _stalled, SyncView.Stalled(v), SyncLog.StandbyStalled);
        if (v.Cluster is { } cluster && v.Sql() is { } sql) // without both, keep the previous state
        {
            LookForShortfall(v, cluster, sql);
            if (v.ListsAllMembers())
            {
                Tell(ref _noMember, NoMember(v, cluster), SyncLog.StandbyIsNoMember);
            }
        }

        LookForEdits(v);
    }

    /// <summary>
    /// Registers a change that this node is about to make, so that it is not reported as an external edit.
    /// </summary>
    public void Expect(NodeView v, SyncView.Change change)
    {
        if (change is SyncView.Change.OfNames)
        {
            return;
        }

        var expected = change is SyncView.Change.OfSync sync
            ? new SyncState(v.Self, sync.Quorum, sync.Standbys, Version: default)
            : SyncState.Off;
        _expected.Add(Describe(expected));
    }

    private static string? NoMember(NodeView v, ClusterState cluster) =>
        v.HasLease()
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
        return string.Create(
            CultureInfo.InvariantCulture,
            $"leader {sync.Leader}, quorum {sync.Quorum}, standbys [{standbys}]"
        );
    }

    /// <summary>Describes a shortage of eligible standbys; null if there is none.</summary>
    private static string? TooFew(NodeView v, ClusterState cluster)
    {
        var wanted = v.Settings.Sync.NodeCount;
        var eligible = cluster.Members.Count(member =>
            member.Name != v.Self && SyncCandidates.MayBeSynchronous(member)
        );

        // In strict mode without standbys, commits block. That has its own message.
        if (eligible >= wanted || (eligible == 0 && v.Settings.Sync.IsStrict))
        {
            return null;
        }

        if (eligible == 0)
        {
            return "synchronous_mode is on, but no member can be a synchronous standby, so commits are asynchronous";
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"synchronous_node_count is {wanted}, but only {eligible} of the members can be synchronous"
        );
    }

    /// <summary>
    /// Reports a shortage only after <c>ttl</c>, because a member is briefly missing during a restart or a switchover.
    /// </summary>
    private void LookForShortfall(NodeView v, ClusterState cluster, SqlReading.Answered sql)
    {
        var now = v.Settings.Sync.IsOn && v.HasLease() && !sql.InRecovery ? TooFew(v, cluster) : null;
        _short = now == _short.Text ? _short : (now, v.At);
        if (now is null || v.At >= _short.Since + v.Settings.Ttl)
        {
            Tell(ref _shortfall, now, SyncLog.TooFewStandbys);
        }
    }

    private void LookForEdits(NodeView v)
    {
        var isSyncLeader = v.Settings.Sync.IsOn && v.HasLease() && v.HasKey();
        var now =
            isSyncLeader && v.State.Store.Rollback is null && v.Cluster is { } cluster ? Describe(cluster.Sync) : null;
        if (now is not null && _seen is not null && now != _seen)
        {
            if (!_expected.Contains(now))
            {
                SyncLog.Edited(logger, now);
            }

            _expected.Clear(); // not earlier: a write may still arrive after a DCS outage
        }

        _seen = now;
    }

    private void Tell(ref string? told, string? now, Action<ILogger, string> log)
    {
        if (now is not null && now != told)
        {
            log(logger, now);
        }

        told = now;
    }
}
