using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>Synchronous replication as this node sees it: names in place of the planner's sets.</summary>
internal static class SyncView
{
    /// <summary>One change to be carried out: of <c>/sync</c>, or of the server's names.</summary>
    internal abstract record Change
    {
        /// <param name="Over">The version that it replaces.</param>
        public sealed record OfSync(int Quorum, ImmutableArray<string> Standbys, DcsVersion Over) : Change;

        /// <summary>The mode is off: nobody is bound by <c>/sync</c> any more.</summary>
        public sealed record NoSync(DcsVersion Over) : Change;

        public sealed record OfNames(string Text) : Change;
    }

    /// <summary>The next change; null: there is none, or something has to be seen first.</summary>
    /// <remarks>Before a switchover or a restart there may be a long checkpoint. Clients write until its end, so the plan goes on.</remarks>
    public static Change? Next(NodeView v)
    {
        var state = v.State.Replication;
        if (
            v.Sql() is not { } sql
            || v.Job is not (null or { Spec: JobSpec.StopForHandOver or JobSpec.StopForRestart })
            || state.IsStepping
            || sql.AskedAt < state.SteppedAt
        )
        {
            return null;
        }

        if (v.LeadsStandbyCluster() && sql.InRecovery)
        {
            // What was promised of commits here is over: it must not bind an election after the cluster is promoted again.
            return v.HasLease() && v.Cluster is { Sync: { IsActive: true } old } && state.Overwritten != old.Version
                ? new Change.NoSync(old.Version)
                : null;
        }

        if (sql.InRecovery)
        {
            // Nobody commits here. But whoever does after a promotion is to wait, and that takes a checkpointer which has read some name.
            return v.Settings.Sync.IsOn && sql.SynchronousStandbyNames.Length == 0
                ? new Change.OfNames(SyncNames.Placeholder)
                : null;
        }

        if (!v.HasLease() || !v.HasKey() || v.Cluster is not { } cluster || state.Overwritten == cluster.Sync.Version)
        {
            return null;
        }

        if (!v.Settings.Sync.IsOn)
        {
            return cluster.Sync.IsActive ? new Change.NoSync(cluster.Sync.Version) : null;
        }

        if (
            state.MustEmptySync
            || cluster.Sync.IsUnreadable
            || v.State.Store.Rollback?.StaleSync == cluster.Sync.Version
        )
        {
            return new Change.OfSync(Quorum: 0, Standbys: [], cluster.Sync.Version);
        }

        if (!state.AreInForce)
        {
            return null; // the plan knows what may happen between two rules, and not between three
        }

        var inForce = state.InForce;
        var active = Active(v, sql, cluster, inForce);
        var places = new Places(
            [.. cluster.Sync.Voters, cluster.Sync.Leader.Value, .. inForce.Names, .. active],
            v.Self.Value
        );
        var settings = v.Settings.Sync;
        var situation = new SyncSituation(
            IsOurs: cluster.Sync.Leader == v.Self,
            places.Of(cluster.Sync),
            new(places.Of(inForce.Names), inForce.Needed, inForce.IsQuorum),
            places.Of(active),
            places.Of(state.Ready.Intersect(inForce.Names)),
            settings.NodeCount,
            EachConfirms: settings.Mode == SyncMode.On,
            settings.IsStrict
        );
        if (state.NamesWritten != sql.SynchronousStandbyNames && SyncPlan.Overlap(situation.Election, situation.Commit))
        {
            // Other names may lie in the server's files, and come into force whenever it reads them. Until that is settled nothing is planned.
            return new Change.OfNames(state.NamesWritten ?? sql.SynchronousStandbyNames);
        }

        return SyncPlan.Next(situation) switch
        {
            SyncStep.WriteElection { To: var to } => new Change.OfSync(
                to.Quorum,
                places.Names(to.Voters),
                cluster.Sync.Version
            ),
            SyncStep.SetCommit { To: var to } => new Change.OfNames(Text(to, places)),
            _ => null,
        };
    }

    /// <summary>A standby that commits wait for streams and confirms nothing; null: none does.</summary>
    public static string? Stalled(NodeView v) =>
        v.State.Replication.InForce.Names.FirstOrDefault(v.State.Replication.HasStalled);

    /// <summary>In strict mode no standby is there to confirm a commit. Null: that cannot be told now.</summary>
    public static bool? AreCommitsDelayed(NodeView v) =>
        v.Settings.Sync is not { IsOn: true, IsStrict: true } ? false
        : v.HasLease() && v.Cluster is { } cluster && v.Sql() is { InRecovery: false } sql
            ? Trusted(v, sql, cluster).IsEmpty
        : null;

    /// <summary>
    /// What this node would commit after a promotion now would wait for standbys, if it has to. False only for a moment after the mode was switched on:
    /// until the checkpointer has read the configuration.
    /// </summary>
    public static bool CommitsWouldWait(NodeView v) =>
        v.State.Replication.CommitsWait || string.IsNullOrEmpty(NamesToBeginWith(v));

    /// <summary>
    /// A leader of a synchronous cluster looks at its standbys often: while one is gone, clients wait for it. Most often where a change is to be seen
    /// in force. Null: as often as ever.
    /// </summary>
    public static TimeSpan? LookAgainAfter(NodeView v) =>
        !v.Settings.Sync.IsOn || !v.HasLease() || v.Sql() is not { } sql ? null
        : sql.InRecovery
            ? CommitsWouldWait(v) ? null
                : WhileSettling
        : !v.State.Replication.AreInForce
        || (
            v.State.Replication.SteppedAt is { } stepped
            && v.At < stepped + Settling
            && (sql.AskedAt < stepped || !IsSettled(v))
        )
            ? WhileSettling
        : BetweenLooks;

    private static readonly TimeSpan BetweenLooks = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WhileSettling = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);

    /// <summary>All listed standbys have what came before them.</summary>
    private static bool IsSettled(NodeView v) =>
        v.State.Replication is { SafeAt.IsKnown: true } state && state.InForce.Names.All(state.Ready.Contains);

    /// <summary>
    /// The names under which this node may begin to take writes, as <c>/sync</c> stands now: for each commit one who may lead after it has it, too.
    /// Null: the mode is off.
    /// </summary>
    public static string? NamesToBeginWith(NodeView v)
    {
        if (!v.Settings.Sync.IsOn || v.Cluster?.Sync is not { } sync)
        {
            return null;
        }

        var places = new Places([.. sync.Voters, sync.Leader.Value], v.Self.Value);
        var rule = SyncPlan.Under(places.Of(sync), isQuorum: v.Settings.Sync.Mode == SyncMode.Quorum);
        return rule.Standbys.IsEmpty && v.Settings.Sync.IsStrict
            ? SyncNames.Write(new(1, [], v.Settings.Sync.Mode == SyncMode.Quorum), isStrict: true)
            : Text(rule, places);
    }

    /// <summary>As <see cref="NamesToBeginWith"/>. While a write of <c>/sync</c> is under way nobody knows what will stand there: the names stay as they are.</summary>
    public static string? NamesToRestartWith(NodeView v) => v.State.Replication.IsStepping ? null : NamesToBeginWith(v);

    /// <summary>
    /// Where the last standby has just stopped streaming, it counts as there for one <c>loop_wait</c>: a short break of the network is not to end the
    /// protection. In strict mode it makes no difference, for no commit ends without one.
    /// </summary>
    private static ImmutableArray<string> Active(
        NodeView v,
        SqlReading.Answered sql,
        ClusterState cluster,
        CommitNames inForce
    )
    {
        var active = Trusted(v, sql, cluster);
        return !active.IsEmpty || v.Settings.Sync.IsStrict
            ? active
            :
            [
                .. inForce.Names.Where(name =>
                    (
                        cluster.Members.FirstOrDefault(member => Is(member.Name.Value, name)) is { } member
                            ? !member.Tags.NoSync
                            : !v.ListsAllMembers()
                    )
                    && !v.State.Replication.Distrusted.Names.Contains(name)
                    && v.State.Replication.StreamedAt.TryGetValue(name, out var at)
                    && v.At < at + v.Settings.LoopWait
                ),
            ];
    }

    private static ImmutableArray<string> Trusted(NodeView v, SqlReading.Answered sql, ClusterState cluster)
    {
        var progress = v.State.Replication;
        var senders = sql.WalSenders.RemoveAll(sender => progress.Distrusted.Names.Contains(sender.ApplicationName));
        return SyncCandidates.Active(
            sql with
            {
                WalSenders = senders,
            },
            cluster,
            v.Settings.Sync,
            v.Self,
            progress.HasStalled
        );
    }

    private static string Text(CommitRule rule, Places places) =>
        SyncNames.Write(new(rule.Confirmations, places.Names(rule.Standbys), rule.IsQuorum), isStrict: false);

    private static bool Is(string a, string b) => string.Equals(a, b, StringComparison.OrdinalIgnoreCase);

    /// <summary>Each name in one place, without this node's.</summary>
    private sealed class Places(IEnumerable<string> names, string self)
    {
        private readonly ImmutableArray<string> _names =
        [
            .. names
                .Where(name => name.Length > 0 && !Is(name, self))
                .Distinct(StringComparer.OrdinalIgnoreCase)
                .Order(StringComparer.OrdinalIgnoreCase)
                .Take(64),
        ];

        public MemberSet Of(IEnumerable<string> some)
        {
            var bits = 0UL;
            foreach (var name in some)
            {
                var place = _names.IndexOf(name, 0, _names.Length, StringComparer.OrdinalIgnoreCase);
                bits |= place < 0 ? 0 : 1UL << place;
            }

            return new(bits);
        }

        /// <summary>Who may lead after this node. Its own name in <c>/sync</c> counts for nothing: it has everything.</summary>
        public ElectionRule Of(SyncState sync) =>
            sync is { IsActive: true, IsUnreadable: false }
                ? new(Of([.. sync.Voters, sync.Leader.Value]), sync.Quorum)
                : ElectionRule.OnlyThisNode;

        public ImmutableArray<string> Names(MemberSet some) =>
            [.. _names.Where((_, place) => (some.Bits >> place & 1) != 0)];
    }
}
