using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>
/// Connects <see cref="SyncPlan"/> to the local server: it translates between member names and the planner's sets, and
/// returns the next change to make.
/// </summary>
/// <remarks>See docs/adr/0020-one-plan-for-synchronous-replication.md.</remarks>
internal static class SyncView
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FastProbeInterval = TimeSpan.FromMilliseconds(150);

    /// <summary>How long after a change the server is probed at the fast interval, at most.</summary>
    private static readonly TimeSpan SettlingTimeout = TimeSpan.FromSeconds(5);

    /// <summary>One change to <c>/sync</c> or to <c>synchronous_standby_names</c>.</summary>
    internal abstract record Change
    {
        /// <summary>Write <c>/sync</c> if the key still has the expected version.</summary>
        public sealed record OfSync(int Quorum, ImmutableArray<string> Standbys, DcsVersion Over) : Change;

        /// <summary>Clear <c>/sync</c> because synchronous replication no longer applies.</summary>
        public sealed record NoSync(DcsVersion Over) : Change;

        /// <summary>Set <c>synchronous_standby_names</c>.</summary>
        public sealed record OfNames(string Text) : Change;
    }

    /// <summary>Returns the next change, or null if none is needed or the last one has not been observed yet.</summary>
    /// <remarks>
    /// Planning continues during the stop for a switchover or a restart, because clients keep writing during the
    /// preceding checkpoint, which can take long.
    /// </remarks>
    public static Change? Next(NodeView view)
    {
        var state = view.State.Replication;
        var isOtherJobRunning = view.Job is not (null or { Spec: JobSpec.StopForHandOver or JobSpec.StopForRestart });
        if (view.Sql() is not { } sql || isOtherJobRunning || state.IsStepping || sql.AskedAt < state.SteppedAt)
        {
            return null;
        }

        if (sql.InRecovery)
        {
            return GetChangeForStandby(view, sql);
        }

        if (!view.HoldsLock() || view.Cluster is not { } cluster || state.Overwritten == cluster.Sync.Version)
        {
            return null;
        }

        if (!view.Settings.Sync.IsOn)
        {
            return cluster.Sync.IsActive ? new Change.NoSync(cluster.Sync.Version) : null;
        }

        if (
            state.MustEmptySync
            || cluster.Sync.IsUnreadable
            || view.State.Store.Rollback?.StaleSync == cluster.Sync.Version
        )
        {
            return new Change.OfSync(Quorum: 0, Standbys: [], cluster.Sync.Version);
        }

        // The plan is safe only if at most two values of synchronous_standby_names are in use at a time, so the
        // previous reload must be complete.
        return state.AreInForce ? PlanChange(view, sql, cluster) : null;
    }

    private static Change? GetChangeForStandby(NodeView view, SqlReading.Answered sql)
    {
        if (view.LeadsStandbyCluster())
        {
            // A leftover /sync key must not restrict the election after the standby cluster is promoted again.
            return
                view.HasLease()
                && view.Cluster is { Sync: { IsActive: true } sync }
                && view.State.Replication.Overwritten != sync.Version
                ? new Change.NoSync(sync.Version)
                : null;
        }

        // Commits after a promotion wait for standbys only if the checkpointer has already loaded a non-empty value.
        return view.Settings.Sync.IsOn && sql.SynchronousStandbyNames.Length == 0
            ? new Change.OfNames(SyncNames.Placeholder)
            : null;
    }

    private static Change? PlanChange(NodeView view, SqlReading.Answered sql, ClusterState cluster)
    {
        var state = view.State.Replication;
        var inForce = state.InForce;
        var active = Active(view, sql, cluster, inForce);
        var places = new Places(
            [.. cluster.Sync.Voters, cluster.Sync.Leader.Value, .. inForce.Names, .. active],
            view.Self.Value
        );
        var settings = view.Settings.Sync;
        var situation = new SyncSituation(
            IsOurs: cluster.Sync.Leader == view.Self,
            places.ToElectionQuorum(cluster.Sync),
            new CommitRule(places.Of(inForce.Names), inForce.Needed, inForce.IsQuorum),
            places.Of(active),
            places.Of(state.Ready.Intersect(inForce.Names)),
            settings.NodeCount,
            EachConfirms: settings.Mode == SyncMode.On,
            settings.IsStrict
        );
        if (state.NamesWritten != sql.SynchronousStandbyNames && SyncPlan.Overlap(situation.Election, situation.Commit))
        {
            // The configuration files may hold a different value, which any reload would activate. Resolve that before
            // planning further.
            return new Change.OfNames(state.NamesWritten ?? sql.SynchronousStandbyNames);
        }

        return SyncPlan.Next(situation) switch
        {
            SyncStep.WriteElection { To: var to } => new Change.OfSync(
                to.Quorum,
                places.Names(to.Voters),
                cluster.Sync.Version
            ),
            SyncStep.SetCommit { To: var to } => new Change.OfNames(FormatStandbyNames(to, places)),
            _ => null,
        };
    }

    /// <summary>Returns the name of a synchronous standby that is connected but confirms no WAL, or null.</summary>
    public static string? Stalled(NodeView view) =>
        view.State.Replication.InForce.Names.FirstOrDefault(view.State.Replication.HasStalled);

    /// <summary>
    /// Returns whether commits are blocked because strict mode has no standby, or null if that is currently unknown.
    /// </summary>
    public static bool? AreCommitsDelayed(NodeView view)
    {
        if (view.Settings.Sync is not { IsOn: true, IsStrict: true })
        {
            return false;
        }

        return view.HasLease() && view.Cluster is { } cluster && view.Sql() is { InRecovery: false } sql
            ? Trusted(view, sql, cluster).IsEmpty
            : null;
    }

    /// <summary>
    /// Returns whether commits after a promotion would wait for standbys wherever that is required. This is false only
    /// briefly after synchronous mode is turned on, until the checkpointer has reloaded the configuration.
    /// </summary>
    public static bool CommitsWouldWait(NodeView view) =>
        view.State.Replication.CommitsWait || string.IsNullOrEmpty(NamesToBeginWith(view));

    /// <summary>
    /// Returns how soon the leader of a synchronous cluster probes its server again, or null for the normal interval.
    /// </summary>
    /// <remarks>
    /// Commits block while a synchronous standby is missing, so the leader probes often, and most often while a change
    /// is taking effect.
    /// </remarks>
    public static TimeSpan? LookAgainAfter(NodeView view)
    {
        if (!view.Settings.Sync.IsOn || !view.HasLease() || view.Sql() is not { } sql)
        {
            return null;
        }

        if (sql.InRecovery)
        {
            return CommitsWouldWait(view) ? null : FastProbeInterval;
        }

        var isSettling =
            view.State.Replication.SteppedAt is { } changedAt
            && view.At < changedAt + SettlingTimeout
            && (sql.AskedAt < changedAt || !IsSettled(view));
        return !view.State.Replication.AreInForce || isSettling ? FastProbeInterval : ProbeInterval;
    }

    /// <summary>
    /// Returns whether all listed standbys have caught up with the WAL that was written before they were listed.
    /// </summary>
    private static bool IsSettled(NodeView view) =>
        view.State.Replication is { SafeAt.IsKnown: true } state && state.InForce.Names.All(state.Ready.Contains);

    /// <summary>
    /// Returns the <c>synchronous_standby_names</c> with which this node may start to accept writes, or null if
    /// synchronous mode is off. The value ensures that any member that the current <c>/sync</c> lets win an election
    /// has every commit.
    /// </summary>
    public static string? NamesToBeginWith(NodeView view)
    {
        if (!view.Settings.Sync.IsOn || view.Cluster?.Sync is not { } sync)
        {
            return null;
        }

        var places = new Places([.. sync.Voters, sync.Leader.Value], view.Self.Value);
        var rule = SyncPlan.Under(places.ToElectionQuorum(sync), isQuorum: view.Settings.Sync.Mode == SyncMode.Quorum);
        return rule.Standbys.IsEmpty && view.Settings.Sync.IsStrict
            ? SyncNames.Write(new CommitNames(1, [], view.Settings.Sync.Mode == SyncMode.Quorum), isStrict: true)
            : FormatStandbyNames(rule, places);
    }

    /// <summary>
    /// Like <see cref="NamesToBeginWith"/>, but returns null to keep the current value while a write of <c>/sync</c> is
    /// in progress and its outcome is unknown.
    /// </summary>
    public static string? NamesToRestartWith(NodeView view) =>
        view.State.Replication.IsStepping ? null : NamesToBeginWith(view);

    /// <summary>
    /// Returns the standbys that can be synchronous. If the last one has just disconnected, it still counts for one
    /// <c>loop_wait</c>, so that a short network interruption does not turn off synchronous replication. Strict mode
    /// never turns it off and needs no such delay.
    /// </summary>
    private static ImmutableArray<string> Active(
        NodeView view,
        SqlReading.Answered sql,
        ClusterState cluster,
        CommitNames inForce
    )
    {
        var active = Trusted(view, sql, cluster);
        if (!active.IsEmpty || view.Settings.Sync.IsStrict)
        {
            return active;
        }

        return [.. inForce.Names.Where(name => MayReconnect(view, cluster, name))];
    }

    private static bool MayReconnect(NodeView view, ClusterState cluster, string name)
    {
        var progress = view.State.Replication;
        var member = cluster.Members.FirstOrDefault(member => Is(member.Name.Value, name));
        var isEligible = member is null ? !view.ListsAllMembers() : !member.Tags.NoSync;
        var hasStreamedRecently =
            progress.StreamedAt.TryGetValue(name, out var streamedAt) && view.At < streamedAt + view.Settings.LoopWait;
        return isEligible && hasStreamedRecently && !progress.Distrusted.Names.Contains(name);
    }

    private static ImmutableArray<string> Trusted(NodeView view, SqlReading.Answered sql, ClusterState cluster)
    {
        var progress = view.State.Replication;
        var senders = sql.WalSenders.RemoveAll(sender => progress.Distrusted.Names.Contains(sender.ApplicationName));
        return SyncCandidates.Active(
            sql with
            {
                WalSenders = senders,
            },
            cluster,
            view.Settings.Sync,
            view.Self,
            progress.HasStalled
        );
    }

    private static string FormatStandbyNames(CommitRule rule, Places places) =>
        SyncNames.Write(
            new CommitNames(rule.Confirmations, places.Names(rule.Standbys), rule.IsQuorum),
            isStrict: false
        );

    private static bool Is(string a, string b) => string.Equals(a, b, StringComparison.OrdinalIgnoreCase);

    /// <summary>Maps the names of the other members to bit positions in a <see cref="MemberSet"/>.</summary>
    private sealed class Places(IEnumerable<string> names, string self)
    {
        /// <summary>A <see cref="MemberSet"/> is a 64-bit mask.</summary>
        private const int MaxMembers = 64;

        private readonly ImmutableArray<string> _names =
        [
            .. names
                .Where(name => name.Length > 0 && !Is(name, self))
                .Distinct(StringComparer.OrdinalIgnoreCase)
                .Order(StringComparer.OrdinalIgnoreCase)
                .Take(MaxMembers),
        ];

        public MemberSet Of(IEnumerable<string> some)
        {
            var bits = 0UL;
            foreach (var name in some)
            {
                var place = _names.IndexOf(name, 0, _names.Length, StringComparer.OrdinalIgnoreCase);
                bits |= place < 0 ? 0 : 1UL << place;
            }

            return new MemberSet(bits);
        }

        /// <summary>
        /// Returns who may be elected after this node according to <c>/sync</c>. This node's own entry is ignored,
        /// because it has every commit.
        /// </summary>
        public ElectionRule ToElectionQuorum(SyncState sync) =>
            sync is { IsActive: true, IsUnreadable: false }
                ? new ElectionRule(Of([.. sync.Voters, sync.Leader.Value]), sync.Quorum)
                : ElectionRule.OnlyThisNode;

        public ImmutableArray<string> Names(MemberSet some) =>
            [.. _names.Where((_, place) => (some.Bits >> place & 1) != 0)];
    }
}
