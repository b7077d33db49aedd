namespace HaAgent.Core.Replication;

/// <summary>
/// The content of <c>/sync</c>, which determines who may succeed this leader: any voter that finds <see cref="Quorum"/>
/// other voters that are not ahead of it.
/// </summary>
/// <param name="Voters">The leader and the standbys listed in <c>/sync</c>, excluding this node.</param>
public readonly record struct ElectionRule(MemberSet Voters, int Quorum)
{
    /// <summary>Allows only this node to be leader. This is always safe, because this node has every commit.</summary>
    public static ElectionRule OnlyThisNode => default;
}

/// <summary>
/// The content of <c>synchronous_standby_names</c>: which standbys must confirm a commit before it is acknowledged.
/// </summary>
/// <param name="Confirmations">
/// How many of <see cref="Standbys"/> must confirm. If this exceeds their number, commits block.
/// </param>
/// <param name="IsQuorum">True for <c>ANY n</c>, false for <c>FIRST n</c>.</param>
public readonly record struct CommitRule(MemberSet Standbys, int Confirmations, bool IsQuorum);

/// <summary>The input of <see cref="SyncPlan.Next"/>.</summary>
/// <param name="IsOurs">Whether <c>/sync</c> names this node as the leader.</param>
/// <param name="Election">The current content of <c>/sync</c>.</param>
/// <param name="Commit">The commit quorum in effect on the server.</param>
/// <param name="Active">
/// The standbys that should be synchronous. In mode <c>on</c>, these are at most <see cref="Wanted"/>.
/// </param>
/// <param name="Ready">
/// The standbys of <see cref="Commit"/> that have confirmed all WAL written before it took effect.
/// </param>
/// <param name="Wanted"><c>synchronous_node_count</c>, at least 1.</param>
/// <param name="EachConfirms">
/// True in mode <c>on</c>, where every listed standby has every commit; false in mode <c>quorum</c>.
/// </param>
/// <param name="IsStrict">Whether commits must block if there is no standby.</param>
public readonly record struct SyncSituation(
    bool IsOurs,
    ElectionRule Election,
    CommitRule Commit,
    MemberSet Active,
    MemberSet Ready,
    int Wanted,
    bool EachConfirms,
    bool IsStrict
);

/// <summary>
/// One change to synchronous replication. It must be applied and observed before the next one is planned.
/// </summary>
public abstract record SyncStep
{
    private SyncStep() { }

    /// <summary>Writes <c>/sync</c> with this node as the leader.</summary>
    public sealed record WriteElection(ElectionRule To) : SyncStep;

    /// <summary>Sets <c>synchronous_standby_names</c> and waits until the value is in effect.</summary>
    public sealed record SetCommit(CommitRule To) : SyncStep;
}

/// <summary>Plans changes to <c>/sync</c> and <c>synchronous_standby_names</c>, one safe step at a time.</summary>
/// <remarks>
/// docs/adr/0020-one-plan-for-synchronous-replication.md shows why no step can lose a commit. A test checks all states
/// of up to five nodes.
/// </remarks>
public static class SyncPlan
{
    /// <summary>
    /// The safety condition: whether every set of members that can elect a leader includes a member that has any given
    /// commit acknowledged under <paramref name="commit"/>.
    /// </summary>
    public static bool Overlap(ElectionRule election, CommitRule commit) =>
        election.Voters.IsEmpty || election.Quorum + commit.Confirmations >= (election.Voters | commit.Standbys).Count;

    /// <summary>
    /// Returns the weakest commit quorum that can apply during a reload. Processes reload one by one, so a process may
    /// still require the old number of confirmations while it counts a standby that only the new value lists.
    /// </summary>
    /// <remarks>
    /// See <c>SyncRepGetSyncRecPtr</c> in PostgreSQL's <c>syncrep.c</c>: each WAL sender uses its own copy of the
    /// parameter, but reads the other senders' priorities from shared memory.
    /// </remarks>
    public static CommitRule During(CommitRule from, CommitRule to) =>
        from == to
            ? to
            : to with
            {
                Standbys = from.Standbys | to.Standbys,
                Confirmations = Math.Min(from.Confirmations, to.Confirmations),
            };

    /// <summary>
    /// Returns the weakest commit quorum that is safe with the given <c>/sync</c>. Used for a promotion, a start as
    /// primary, and strict mode without standbys.
    /// </summary>
    public static CommitRule Under(ElectionRule election, bool isQuorum) =>
        new(election.Voters, election.Voters.Count - election.Quorum, isQuorum && !election.Voters.IsEmpty);

    /// <summary>Returns the next step toward the configured state.</summary>
    /// <returns>Null if that state is reached, or if a standby must catch up first.</returns>
    public static SyncStep? Next(in SyncSituation s)
    {
        if (!Overlap(s.Election, s.Commit))
        {
            // /sync or the parameter was changed outside the agent.
            return new SyncStep.WriteElection(ElectionRule.OnlyThisNode);
        }

        if (!s.IsOurs)
        {
            // After a promotion, keep the voters and record the new leader.
            return new SyncStep.WriteElection(s.Election);
        }

        if (s.Active.IsEmpty && s.IsStrict)
        {
            return PlanStrictWithoutStandbys(s);
        }

        var needed = s.EachConfirms ? s.Active.Count : Math.Min(s.Wanted, s.Active.Count);
        var commit = new CommitRule(s.Active, needed, IsQuorum: !s.EachConfirms && needed > 0);
        var during = During(s.Commit, commit);
        var election = s.EachConfirms ? OfComplete(s, during) : OfQuorum(s, needed, during);

        // In mode "on", other members may assume that every standby in /sync has every commit. A quorum left over
        // from mode "quorum" must therefore be removed first.
        var mustLowerFirst = s.EachConfirms && s.Election.Quorum > 0;
        if (commit != s.Commit && !mustLowerFirst && Overlap(s.Election, during))
        {
            return new SyncStep.SetCommit(commit);
        }

        return election != s.Election ? new SyncStep.WriteElection(election) : null;
    }

    /// <summary>Makes commits wait for the standbys in <c>/sync</c>, or for the placeholder if it lists none.</summary>
    private static SyncStep? PlanStrictWithoutStandbys(in SyncSituation s)
    {
        var blocking = new CommitRule(
            s.Election.Voters,
            Math.Max(1, s.Election.Voters.Count - s.Election.Quorum),
            IsQuorum: !s.EachConfirms
        );
        if (blocking == s.Commit)
        {
            return null;
        }

        return Overlap(s.Election, During(s.Commit, blocking))
            ? new SyncStep.SetCommit(blocking)
            : new SyncStep.WriteElection(ElectionRule.OnlyThisNode);
    }

    /// <summary>
    /// Returns the members that have every commit made before <see cref="SyncSituation.Commit"/> took effect.
    /// </summary>
    private static MemberSet Complete(in SyncSituation s) =>
        s.Election.Quorum == 0 ? s.Election.Voters | s.Ready : s.Ready;

    private static ElectionRule OfComplete(in SyncSituation s, CommitRule during)
    {
        var complete = new ElectionRule(
            s.Commit.Confirmations == s.Commit.Standbys.Count ? s.Active & Complete(s) & s.Commit.Standbys : default,
            0
        );
        return Overlap(complete, during) ? complete : ElectionRule.OnlyThisNode;
    }

    private static ElectionRule OfQuorum(in SyncSituation s, int needed, CommitRule during)
    {
        if (s.Active.IsEmpty)
        {
            return ElectionRule.OnlyThisNode;
        }

        // Prefer to drop all departed voters. If the remaining set is too small to elect a leader, add departed voters
        // back one by one.
        var voters = s.Active;
        for (var gone = s.Election.Voters - s.Active; ; gone -= gone.First)
        {
            // The quorum must cover commits under the current and the next parameter value ("later") and older commits
            // ("earlier"). Older commits are covered if at most a quorum of voters lacks them, or if every set that can
            // elect now could also elect before.
            var later = Math.Max(
                (voters | s.Commit.Standbys).Count - s.Commit.Confirmations,
                (voters | during.Standbys).Count - during.Confirmations
            );
            var earlier = Math.Min(
                (voters - Complete(s)).Count,
                s.Election.Quorum + (voters - s.Election.Voters).Count
            );
            var quorum = Math.Max(Math.Max(later, earlier), voters.Count - needed);
            if (quorum < voters.Count)
            {
                return new ElectionRule(voters, quorum);
            }

            if (gone.IsEmpty)
            {
                return s.Election; // no standby has caught up yet
            }

            voters |= gone.First;
        }
    }
}
