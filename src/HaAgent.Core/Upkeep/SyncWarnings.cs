using System.Globalization;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>Tells the operator what is wrong with synchronous replication. It may stay so for days, so each thing is told once.</summary>
internal sealed class SyncWarnings(ILogger logger)
{
    /// <summary>What this leader has sent to <c>/sync</c> since it last saw a change there.</summary>
    private readonly HashSet<string> _expected = [];
    private string? _seen;
    private bool _isDelayed;
    private string? _distrusted;
    private string? _stalled;
    private string? _shortfall;
    private string? _noMember;
    private (string? Text, Instant Since) _short;

    /// <summary>For a <c>ttl</c> or longer, fewer members could be synchronous than the settings ask for. Null: there are enough.</summary>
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
        if (v.Cluster is { } cluster && v.Sql() is { } sql) // or nothing is known, which is not the same as mended
        {
            LookForShortfall(v, cluster, sql);
            if (v.ListsAllMembers())
            {
                Tell(ref _noMember, NoMember(v, cluster), SyncLog.StandbyIsNoMember);
            }
        }

        LookForEdits(v);
    }

    /// <summary>This node is about to change <c>/sync</c>, so that change is not somebody else's.</summary>
    public void Expect(NodeView v, SyncView.Change change)
    {
        if (change is not SyncView.Change.OfNames)
        {
            _expected.Add(
                Describe(
                    change is SyncView.Change.OfSync sync
                        ? new(v.Self, sync.Quorum, sync.Standbys, default)
                        : SyncState.Off
                )
            );
        }
    }

    private static string? NoMember(NodeView v, ClusterState cluster) =>
        v.HasLease()
            ? cluster.Sync.Voters.FirstOrDefault(name =>
                !cluster.Members.Any(member =>
                    string.Equals(member.Name.Value, name, StringComparison.OrdinalIgnoreCase)
                )
            )
            : null;

    private static string Describe(SyncState sync) =>
        sync is { IsActive: true, IsUnreadable: false }
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"leader {sync.Leader}, quorum {sync.Quorum}, standbys [{string.Join(',', sync.Voters.Order(StringComparer.Ordinal))}]"
            )
            : "empty or invalid";

    /// <summary>Null also when commits wait for a standby: that is told in other words.</summary>
    private static string? TooFew(NodeView v, ClusterState cluster)
    {
        var (wanted, fit) = (
            v.Settings.Sync.NodeCount,
            cluster.Members.Count(member => member.Name != v.Self && SyncCandidates.MayBeSynchronous(member))
        );
        return fit >= wanted || (fit == 0 && v.Settings.Sync.IsStrict) ? null
            : fit == 0
                ? "synchronous_mode is on, but no member can be a synchronous standby, so new rows are on this host only"
            : string.Create(
                CultureInfo.InvariantCulture,
                $"synchronous_node_count is {wanted}, but only {fit} of the members can be synchronous, so commits wait for fewer standbys"
            );
    }

    /// <summary>A member that restarts, or that has just handed over, is missing for a moment. That is no reason to wake anybody.</summary>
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
        var now =
            v.Settings.Sync.IsOn
            && v.HasLease()
            && v.HasKey()
            && v.State.Store.Rollback is null
            && v.Cluster is { } cluster
                ? Describe(cluster.Sync)
                : null;
        if (now is not null && _seen is not null && now != _seen)
        {
            if (!_expected.Contains(now))
            {
                SyncLog.Edited(logger, now);
            }

            _expected.Clear(); // only here: a write may still arrive after the store was silent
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
