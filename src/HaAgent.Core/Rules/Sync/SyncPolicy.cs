using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Sync;

/// <summary>
/// Determines the next change to synchronous replication on the local server. <see cref="SyncPlan"/> does the planning;
/// this class translates between member names and the planner's bit sets.
/// </summary>
internal static class SyncPolicy
{
    private static readonly TimeSpan FirstStandbyTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan CheckpointerReloadTimeout = TimeSpan.FromSeconds(3);

    /// <summary>One change to <c>/sync</c> or to <c>synchronous_standby_names</c>.</summary>
    internal closed record SyncChange
    {
        /// <summary>Write <c>/sync</c> if the key still has the expected version.</summary>
        public sealed record WriteSyncKey(int Quorum, ImmutableArray<string> Standbys, DcsVersion ExpectedVersion)
            : SyncChange;

        /// <summary>Clear <c>/sync</c> because synchronous replication no longer applies.</summary>
        public sealed record ClearSyncKey(DcsVersion ExpectedVersion) : SyncChange;

        /// <summary>Set <c>synchronous_standby_names</c>.</summary>
        public sealed record SetStandbyNames(string Value) : SyncChange;
    }

    /// <summary>
    /// Returns the next change, or null if no change is needed or none can be made now, for example because the last
    /// change has not been observed yet.
    /// </summary>
    /// <remarks>
    /// Planning continues while a job stops the server for a switchover or a restart. Such a job begins with a
    /// checkpoint, which can take a long time, and clients keep writing meanwhile.
    /// </remarks>
    public static SyncChange? GetNextChange(NodeView view)
    {
        var state = view.State.Replication;
        var isOtherJobRunning =
            view.Job is { } job && job.Spec is not (JobSpec.StopForHandover or JobSpec.StopForRestart);
        if (isOtherJobRunning || view.Sql() is not { } sql)
        {
            return null;
        }

        if (state.IsStepInProgress || PredatesLastStep(sql, state))
        {
            return null;
        }

        if (sql.InRecovery)
        {
            return GetChangeForStandby(view, sql);
        }

        if (!view.HoldsLock() || view.Cluster is not { } cluster || state.OverwrittenVersion == cluster.Sync.Version)
        {
            return null;
        }

        if (!view.Settings.Sync.IsOn)
        {
            return cluster.Sync.IsActive ? new SyncChange.ClearSyncKey(cluster.Sync.Version) : null;
        }

        var isFromRollback = view.State.Dcs.Rollback?.StaleSyncVersion == cluster.Sync.Version;
        if (state.MustEmptySyncKey || cluster.Sync.IsUnreadable || isFromRollback)
        {
            return new SyncChange.WriteSyncKey(Quorum: 0, Standbys: [], cluster.Sync.Version);
        }

        // The plan is safe only if at most two values of synchronous_standby_names are in use at a time, so the
        // previous reload must be complete.
        return state.IsReloadComplete ? PlanChange(view, sql, cluster) : null;
    }

    /// <summary>Returns the event to apply before a change is made.</summary>
    public static SyncStepStarted CreateStartEvent(NodeView view, SyncChange change)
    {
        if (change is SyncChange.SetStandbyNames names)
        {
            var isPrimary = view.RespondsAsPrimary();
            return new SyncStepStarted(Overwrites: null, isPrimary ? names.Value : null);
        }

        return new SyncStepStarted(view.Cluster?.Sync.Version)
        {
            Exchanged = change is SyncChange.WriteSyncKey key ? StalledStandbys.GetExchanged(view, key.Standbys) : [],
            At = view.At,
        };
    }

    private static SyncChange? GetChangeForStandby(NodeView view, SqlReading.Answered sql)
    {
        if (view.IsStandbyLeader())
        {
            // A leftover /sync key must not restrict the election after the standby cluster is promoted again.
            if (!view.HasLease() || view.Cluster?.Sync is not { IsActive: true } sync)
            {
                return null;
            }

            var isAlreadyCleared = view.State.Replication.OverwrittenVersion == sync.Version;
            return isAlreadyCleared ? null : new SyncChange.ClearSyncKey(sync.Version);
        }

        if (MustReleaseStandbysBeforePromotion(view))
        {
            var version = view.Cluster!.Sync.Version;
            return view.State.Replication.OverwrittenVersion == version
                ? null
                : new SyncChange.WriteSyncKey(Quorum: 0, Standbys: [], version);
        }

        // A candidate loads the value for its promotion while the primary still serves.
        var isCandidate = view.HasOtherLeader() && !view.IsPaused() && view.Cluster!.Sync.Lists(view.Self);
        var names = isCandidate ? GetInitialStandbyNames(view) : null;
        if (!string.IsNullOrEmpty(names) && names != sql.SynchronousStandbyNames)
        {
            return new SyncChange.SetStandbyNames(names);
        }

        // Commits after a promotion wait for standbys only if the checkpointer has already loaded a non-empty
        // synchronous_standby_names. So give any other standby a placeholder value in advance.
        return view.Settings.Sync.IsOn && sql.SynchronousStandbyNames.Length == 0
            ? new SyncChange.SetStandbyNames(SyncStandbyNamesSyntax.Placeholder)
            : null;
    }

    private static SyncChange? PlanChange(NodeView view, SqlReading.Answered sql, ClusterState cluster)
    {
        var state = view.State.Replication;
        var current = state.ParsedNames;
        var selected = StandbySelection.SelectStandbys(view, sql, cluster, current);
        if (selected.IsEmpty && cluster.Members.Any(member => IsListedInExcludedSite(view, cluster, member)))
        {
            // Strict mode would otherwise keep that standby, and let it confirm commits.
            return new SyncChange.WriteSyncKey(Quorum: 0, Standbys: [], cluster.Sync.Version);
        }

        var index = new MemberIndex(
            [.. cluster.Sync.Voters, cluster.Sync.Leader.Value, .. current.Names, .. selected],
            view.Self.Value
        );
        var settings = StandbySelection.GetSettings(view);
        var situation = new SyncSituation(
            IsLeaderInSyncKey: cluster.Sync.Leader == view.Self,
            index.ToElectionQuorum(cluster.Sync),
            new SyncCommitQuorum(index.ToSet(current.Names), current.RequiredCount, current.IsQuorum),
            index.ToSet(selected),
            index.ToSet(state.CaughtUp.Intersect(current.Names)),
            settings.NodeCount,
            RequiresAllStandbys: settings.Mode == SyncMode.On,
            settings.IsStrict
        )
        {
            HasStalePriority = FrozenWalSenders.FindWithStalePriority(view) is not null,
        };
        if (
            state.NamesWritten != sql.SynchronousStandbyNames
            && SyncPlan.QuorumsOverlap(situation.Election, situation.Commit)
        )
        {
            // The configuration files may hold a different synchronous_standby_names than the server uses, and any
            // reload would activate that value. Make the files and the server agree before planning further.
            return new SyncChange.SetStandbyNames(state.NamesWritten ?? sql.SynchronousStandbyNames);
        }

        return SyncPlan.GetNextStep(situation) switch
        {
            SyncStep.WriteElectionQuorum write => new SyncChange.WriteSyncKey(
                write.To.Quorum,
                index.ToNames(write.To.Voters),
                cluster.Sync.Version
            ),
            SyncStep.SetCommitQuorum set => new SyncChange.SetStandbyNames(FormatStandbyNames(set.To, index)),
            _ => null,
        };
    }

    /// <summary>Returns whether <c>/sync</c> lists the standby, and no change is about to remove it.</summary>
    public static bool WillStaySynchronous(NodeView view, NodeName name)
    {
        var state = view.State.Replication;
        if (view.Sql() is not { } sql || view.Cluster is not { } cluster || state.IsStepInProgress)
        {
            return false;
        }

        var isObserved = !PredatesLastStep(sql, state) && state.OverwrittenVersion != cluster.Sync.Version;
        var isListed =
            cluster.Sync.Lists(name) && state.ParsedNames.Names.Contains(name.Value, StringComparer.OrdinalIgnoreCase);
        return isObserved && isListed && StandbySelection.GetTrustedStandbys(view, sql, cluster).Contains(name.Value);
    }

    /// <summary>Returns the name of a synchronous standby that is connected but confirms no WAL, or null.</summary>
    public static string? FindStalledStandby(NodeView view) =>
        view.State.Replication.ParsedNames.Names.FirstOrDefault(view.State.WalSenders.HasStalled);

    /// <summary>
    /// Returns whether commits are blocked because strict mode is on and no standby is available; null if this cannot
    /// be determined now.
    /// </summary>
    public static bool? AreCommitsBlocked(NodeView view)
    {
        if (!view.Settings.Sync.IsOn || !view.Settings.Sync.IsStrict)
        {
            return false;
        }

        return view.HasLease() && view.Cluster is { } cluster && view.Sql() is { InRecovery: false } sql
            ? StandbySelection.GetTrustedStandbys(view, sql, cluster).IsEmpty
            : null;
    }

    /// <summary>
    /// Returns whether the server can be promoted without skipping a required wait for synchronous standbys.
    /// </summary>
    /// <remarks>
    /// After synchronous mode is turned on, the result is false until the checkpointer has reloaded the configuration.
    /// It is also false during a step, which could overwrite the value that the promotion sets.
    /// </remarks>
    public static bool IsReadyForSyncCommits(NodeView view) =>
        !(view.Settings.Sync.IsOn && view.State.Replication.IsStepInProgress)
        && (view.State.Replication.CommitsWaitForStandbys || string.IsNullOrEmpty(GetInitialStandbyNames(view)));

    /// <summary>
    /// Returns whether this node is about to promote its server, and <c>/sync</c> still makes commits wait although no
    /// member is left that could confirm them.
    /// </summary>
    /// <remarks>
    /// A primary would empty <c>/sync</c> in its first step anyway. But PostgreSQL begins a checkpoint with the
    /// promotion, and commits would wait until the checkpointer is free to load the empty value. The timeline is
    /// reserved only after the data has passed its checks, so until then the former leader remains eligible.
    /// </remarks>
    public static bool MustReleaseStandbysBeforePromotion(NodeView view)
    {
        var isAboutToPromote = view.HoldsLock() && view.State.Promotion.ReservedTimeline.IsKnown;
        if (!isAboutToPromote || view.Settings.Sync.IsStrict || view.Cluster is not { } cluster)
        {
            return false;
        }

        return IsAlone(view, cluster) && !string.IsNullOrEmpty(GetInitialStandbyNames(view));
    }

    /// <summary>Returns whether no other member is expected to become a synchronous standby soon.</summary>
    private static bool IsAlone(NodeView view, ClusterState cluster)
    {
        var others = cluster.Members.Where(member => member.Name != view.Self);
        if (cluster.FindMember(cluster.Sync.Leader) is { IsExiting: true } formerLeader)
        {
            return others.All(member => member.Name == formerLeader.Name || member.Tags.NoSync);
        }

        return view.IsMemberListComplete() && others.All(member => member.Name == cluster.DeposedLeader);
    }

    /// <summary>Returns whether the server was just promoted, and its commits wait for a standby to connect.</summary>
    public static bool IsAwaitingFirstStandby(NodeView view)
    {
        var wasJustPromoted = view.IsWithin(FirstStandbyTimeout, view.State.Server.PromotedAt);
        if (!wasJustPromoted || !view.Settings.Sync.IsOn || view.Sql() is not { InRecovery: false } sql)
        {
            return false;
        }

        var connected = SyncCandidates.GetConfirmedLsns(sql);
        var hasStandby = view.State.Replication.ParsedNames.Names.Any(connected.ContainsKey);
        return sql.SynchronousStandbyNames.Length > 0 && !hasStandby;
    }

    /// <summary>Returns whether the server was just promoted, and may have to continue without a standby.</summary>
    /// <remarks>
    /// Commits keep waiting until the checkpointer loads the empty <c>synchronous_standby_names</c>, which it does not
    /// do during an immediate checkpoint.
    /// </remarks>
    public static bool IsBecomingAsynchronous(NodeView view)
    {
        var isNewPrimary = view.IsWithin(view.Settings.Ttl, view.State.Server.PromotedAt);
        var mayDoWithoutStandby = view.Settings.Sync.IsOn && !view.Settings.Sync.IsStrict;
        if (!isNewPrimary || !mayDoWithoutStandby || view.Sql() is not { } sql)
        {
            return false;
        }

        return sql.SynchronousStandbyNames.Length == 0
            ? sql.HasWaitingCommits || view.At < view.State.Replication.NamesSince + CheckpointerReloadTimeout
            : view.Cluster is { } cluster && StandbySelection.GetTrustedStandbys(view, sql, cluster).IsEmpty;
    }

    /// <summary>
    /// Returns the <c>synchronous_standby_names</c> to set before this node starts to accept writes, or null if
    /// synchronous mode is off or the DCS is unavailable. With this value, every member that can win an election under
    /// the current <c>/sync</c> has every commit.
    /// </summary>
    public static string? GetInitialStandbyNames(NodeView view)
    {
        if (!view.Settings.Sync.IsOn || view.Cluster?.Sync is not { } sync)
        {
            return null;
        }

        var index = new MemberIndex([.. sync.Voters, sync.Leader.Value], view.Self.Value);
        var quorum = SyncPlan.GetWeakestSafeQuorum(
            index.ToElectionQuorum(sync),
            isQuorum: view.Settings.Sync.Mode == SyncMode.Quorum
        );
        return quorum.Standbys.IsEmpty && view.Settings.Sync.IsStrict
            ? SyncStandbyNamesSyntax.Format(
                new SyncStandbyList(1, [], view.Settings.Sync.Mode == SyncMode.Quorum),
                isStrict: true
            )
            : FormatStandbyNames(quorum, index);
    }

    /// <summary>
    /// Like <see cref="GetInitialStandbyNames"/>, but returns null (keep the current value) while a step of the plan is
    /// in progress, because that step might change <c>/sync</c>.
    /// </summary>
    public static string? GetStandbyNamesForRestart(NodeView view) =>
        view.State.Replication.IsStepInProgress ? null : GetInitialStandbyNames(view);

    private static bool PredatesLastStep(SqlReading.Answered sql, StandbyProgress progress) =>
        progress.LastStepEndedAt is { } endedAt && sql.QueriedAt < endedAt;

    private static bool IsListedInExcludedSite(NodeView view, ClusterState cluster, Member member) =>
        member.Name != view.Self
        && cluster.Sync.Lists(member.Name)
        && !view.Settings.Sync.AllowsSite(view.Site, member.Site);

    private static string FormatStandbyNames(SyncCommitQuorum quorum, MemberIndex index) =>
        SyncStandbyNamesSyntax.Format(
            new SyncStandbyList(quorum.Confirmations, index.ToNames(quorum.Standbys), quorum.IsQuorum),
            isStrict: false
        );
}
