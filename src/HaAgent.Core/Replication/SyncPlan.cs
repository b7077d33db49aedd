namespace HaAgent.Core.Replication;

/// <summary>
/// Who may lead after this node, as <c>/sync</c> says it: any member that finds <paramref name="Quorum"/> others of <paramref name="Voters"/> that
/// are not ahead of it.
/// </summary>
/// <param name="Voters">The leader and the standbys that <c>/sync</c> names, without this node.</param>
public readonly record struct ElectionRule(MemberSet Voters, int Quorum)
{
    /// <summary>Only this node itself. That is safe at any time: it has every commit.</summary>
    public static ElectionRule OnlyThisNode => default;
}

/// <summary>Who must have a commit before a client is told of it: PostgreSQL's <c>synchronous_standby_names</c>.</summary>
/// <param name="Confirmations">How many of <paramref name="Standbys"/> must confirm it. More than there are: no commit ends.</param>
/// <param name="IsQuorum"><c>ANY n (...)</c>: any of them. Else the first ones of the list.</param>
public readonly record struct CommitRule(MemberSet Standbys, int Confirmations, bool IsQuorum);

/// <summary>What the plan is made from.</summary>
/// <param name="IsOurs"><c>/sync</c> names this node as its leader.</param>
/// <param name="Commit">In force, as the server says.</param>
/// <param name="Active">Who is to be synchronous. In mode <c>on</c> no more than are wanted.</param>
/// <param name="Ready">Those of <paramref name="Commit"/> that have flushed everything up to the moment when it came into force.</param>
/// <param name="Wanted"><c>synchronous_node_count</c>, at least 1.</param>
/// <param name="EachConfirms">Mode <c>on</c>: each listed standby has every commit. Else mode <c>quorum</c>.</param>
/// <param name="IsStrict">Without a standby no commit ends.</param>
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

/// <summary>One change, to be carried out and seen before the next is planned.</summary>
public abstract record SyncStep
{
    private SyncStep() { }

    /// <summary>Write <c>/sync</c>, with this node as its leader.</summary>
    public sealed record WriteElection(ElectionRule To) : SyncStep;

    /// <summary>Set <c>synchronous_standby_names</c>, and wait until it is in force.</summary>
    public sealed record SetCommit(CommitRule To) : SyncStep;
}

/// <summary>The next safe step towards what the settings ask for. Pure; asked again after each step.</summary>
/// <remarks>docs/adr/0020 tells why no step can lose a commit. A test walks through all states of up to five nodes.</remarks>
public static class SyncPlan
{
    /// <summary>Each set of members that can elect a leader has one that holds any commit made under <paramref name="commit"/>.</summary>
    public static bool Overlap(ElectionRule election, CommitRule commit) =>
        election.Voters.IsEmpty || election.Quorum + commit.Confirmations >= (election.Voters | commit.Standbys).Count;

    /// <summary>
    /// The weakest rule that a commit can end under while the server's processes read new names, one after the other: one of them may still have the
    /// old number, and already count a standby that only the new names list.
    /// </summary>
    /// <remarks><c>SyncRepGetSyncRecPtr</c> in PostgreSQL's <c>syncrep.c</c>: a process has its own names, and the others' places from the others.</remarks>
    public static CommitRule During(CommitRule from, CommitRule to) =>
        from == to
            ? to
            : to with
            {
                Standbys = from.Standbys | to.Standbys,
                Confirmations = Math.Min(from.Confirmations, to.Confirmations),
            };

    /// <summary>The weakest commit rule that is safe under an election rule: for a promotion, a start as primary, and strict mode without standbys.</summary>
    public static CommitRule Under(ElectionRule election, bool isQuorum) =>
        new(election.Voters, election.Voters.Count - election.Quorum, isQuorum && !election.Voters.IsEmpty);

    /// <returns>Null: all is as it should be, or a standby must first catch up.</returns>
    public static SyncStep? Next(in SyncSituation s)
    {
        if (!Overlap(s.Election, s.Commit))
        {
            return new SyncStep.WriteElection(ElectionRule.OnlyThisNode); // somebody edited one of the two
        }

        if (!s.IsOurs)
        {
            return new SyncStep.WriteElection(s.Election); // after a promotion: the same voters, under the new leader's name
        }

        if (s.Active.IsEmpty && s.IsStrict)
        {
            // Without voters this is one confirmation by nobody: the placeholder.
            var hold = new CommitRule(
                s.Election.Voters,
                Math.Max(1, s.Election.Voters.Count - s.Election.Quorum),
                !s.EachConfirms
            );
            return hold == s.Commit ? null
                : Overlap(s.Election, During(s.Commit, hold)) ? new SyncStep.SetCommit(hold)
                : new SyncStep.WriteElection(ElectionRule.OnlyThisNode);
        }

        var needed = s.EachConfirms ? s.Active.Count : Math.Min(s.Wanted, s.Active.Count);
        var commit = new CommitRule(s.Active, needed, IsQuorum: !s.EachConfirms && needed > 0); // no names have no kind
        var during = During(s.Commit, commit);
        var election = s.EachConfirms ? OfComplete(s, during) : OfQuorum(s, needed, during);

        // In mode on others may take each name in /sync for a standby that has everything. So a quorum goes first.
        var mustLowerFirst = s.EachConfirms && s.Election.Quorum > 0;
        return commit != s.Commit && !mustLowerFirst && Overlap(s.Election, during) ? new SyncStep.SetCommit(commit)
            : election != s.Election ? new SyncStep.WriteElection(election)
            : null;
    }

    /// <summary>The members that have every commit made before <see cref="SyncSituation.Commit"/> came into force.</summary>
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

        // Without those that are gone if possible. A set too small to elect anybody keeps some of them for one more step.
        var voters = s.Active;
        for (var gone = s.Election.Voters - s.Active; ; gone -= gone.First)
        {
            // For the commits under the names in force, and for those before: either all but a quorum have them, or who elects now could elect before.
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
                return new(voters, quorum);
            }

            if (gone.IsEmpty)
            {
                return s.Election; // nobody is ready yet
            }

            voters |= gone.First;
        }
    }
}
