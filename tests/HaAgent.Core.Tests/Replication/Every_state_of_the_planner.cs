using System.Collections;
using System.Numerics;
using HaAgent.Core.Replication;

namespace HaAgent.Core.Tests.Replication;

/// <summary>
/// Walks through everything that can happen between a primary and up to four others: commits, standbys that come and go, settings that change between
/// any two steps, the death of the primary and who is elected. In each state, whoever can be elected must have every commit that a client was told of.
/// </summary>
/// <remarks>One commit is followed at a time, any one of them: the law speaks of each alone.</remarks>
public class Every_state_of_the_planner(ITestOutputHelper output)
{
    private const int MostSteps = 8;

    /// <param name="Holders">Of the others, who has the commit that is followed.</param>
    /// <param name="IsOlder">That commit was made before the present commit rule was in force.</param>
    private readonly record struct State(
        bool IsOurs,
        ElectionRule Election,
        CommitRule Commit,
        MemberSet Ready,
        MemberSet Holders,
        bool IsOlder
    )
    {
        public int Packed =>
            (int)(
                (uint)Election.Voters.Bits
                | ((uint)Election.Quorum << 4)
                | ((uint)Commit.Standbys.Bits << 7)
                | ((uint)Commit.Confirmations << 11)
                | ((uint)Ready.Bits << 14)
                | ((uint)Holders.Bits << 18)
                | (Commit.IsQuorum ? 1u << 22 : 0)
                | (IsOurs ? 1u << 23 : 0)
                | (IsOlder ? 1u << 24 : 0)
            );
    }

    private readonly record struct Wish(MemberSet Active, int Wanted, bool EachConfirms, bool IsStrict);

    [Fact]
    [Slow]
    public void ElectsOnlyNodesWithEveryCommit_WithFiveNodes() => Can_only_elect_who_has_every_commit(5);

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Can_only_elect_who_has_every_commit(int nodes)
    {
        var others = nodes - 1;
        var wishes = Wishes(others).ToArray();
        var seen = new BitArray(1 << 25);
        var open = new Stack<State>();
        var count = 0;
        Visit(new(IsOurs: true, ElectionRule.OnlyThisNode, default, default, default, IsOlder: true));
        while (open.TryPop(out var state))
        {
            foreach (var next in Moves(state, others, wishes))
            {
                Visit(next);
            }
        }

        output.WriteLine($"{nodes} nodes: {count} states");
        Assert.True(count > nodes * nodes);

        void Visit(State state)
        {
            if (seen[state.Packed])
            {
                return;
            }

            seen[state.Packed] = true;
            count++;
            var (voters, quorum) = (state.Election.Voters, state.Election.Quorum);
            Assert.True(quorum >= 0 && (quorum < voters.Count || voters.IsEmpty), $"nobody can be elected: {state}");
            Assert.True(
                (voters - state.Holders).Count <= quorum || voters.IsEmpty,
                $"{quorum + 1} voters without the commit can elect: {state}"
            );
            open.Push(state);
        }
    }

    /// <summary>As the plan works towards a goal that stands still, with standbys that keep up, it comes to an end.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void Comes_to_what_the_settings_ask_for(int nodes)
    {
        var others = nodes - 1;
        var wishes = Wishes(others).ToArray();
        var starts = new HashSet<(bool, ElectionRule, CommitRule)>();
        foreach (var first in wishes)
        {
            var state = new State(IsOurs: true, ElectionRule.OnlyThisNode, default, default, default, IsOlder: true);
            while (Step(state, first) is { } next)
            {
                starts.Add((next.IsOurs, next.Election, next.Commit));
                state = next with { Ready = next.Commit.Standbys };
            }
        }

        Assert.All(starts, start => Assert.All(wishes, wish =>
            {
                var state = new State(
                    start.Item1,
                    start.Item2,
                    start.Item3,
                    start.Item3.Standbys,
                    default,
                    IsOlder: true
                );
                for (var steps = 0; Step(state, wish) is { } next; steps++)
                {
                    Assert.True(steps < MostSteps, $"from {start} to {wish}: {state}");
                    state = next with { Ready = next.Commit.Standbys };
                }

                if (!(wish.Active.IsEmpty && wish.IsStrict))
                {
                    var needed = wish.EachConfirms ? wish.Active.Count : Math.Min(wish.Wanted, wish.Active.Count);
                    Assert.Equal((wish.Active, needed), (state.Commit.Standbys, state.Commit.Confirmations));
                    Assert.Equal(new(wish.Active, wish.Active.Count - needed), state.Election);
                }
            }));
    }

    private static IEnumerable<Wish> Wishes(int others) =>
        from active in Enumerable.Range(0, 1 << others)
        from wanted in Enumerable.Range(1, others + 1)
        from each in (bool[])[false, true]
        from strict in (bool[])[false, true]
        let chosen = new MemberSet((ulong)active)
        where !each || chosen.Count <= wanted // mode on lists no more than it asks for
        select new Wish(chosen, wanted, each, strict);

    private static IEnumerable<State> Moves(State state, int others, Wish[] wishes)
    {
        // A client is told of a new commit, which just enough standbys have.
        var (standbys, needed) = (state.Commit.Standbys, state.Commit.Confirmations);
        for (var set = 0UL; needed <= standbys.Count && set < 1UL << others; set++)
        {
            if ((set & ~standbys.Bits) == 0 && BitOperations.PopCount(set) == needed)
            {
                yield return state with
                {
                    Holders = new(set),
                    IsOlder = false,
                };
            }
        }

        for (var member = 0; member < others; member++)
        {
            var one = new MemberSet(1UL << member);
            yield return state with
            {
                Holders = state.Holders | one,
            };
            if (!(standbys & one).IsEmpty)
            {
                // It has passed the moment at which the present rule came into force, and so everything before.
                yield return state with
                {
                    Ready = state.Ready | one,
                    Holders = state.IsOlder ? state.Holders | one : state.Holders,
                };
            }

            if (!(state.Holders & one).IsEmpty && !state.Election.Voters.IsEmpty)
            {
                yield return Elected(state, one);
            }
        }

        foreach (var wish in wishes)
        {
            if (Step(state, wish) is { } next)
            {
                yield return next;
                foreach (var meanwhile in CommitsDuring(state, next, others))
                {
                    yield return meanwhile;
                }
            }
        }
    }

    /// <summary>A client is told of a commit while some processes of the server have read the new names, and others have not.</summary>
    private static IEnumerable<State> CommitsDuring(State before, State after, int others)
    {
        var (standbys, needed) = (
            before.Commit.Standbys | after.Commit.Standbys,
            Math.Min(before.Commit.Confirmations, after.Commit.Confirmations)
        );
        for (var set = 0UL; before.Commit != after.Commit && set < 1UL << others; set++)
        {
            if ((set & ~standbys.Bits) == 0 && BitOperations.PopCount(set) == needed)
            {
                yield return after with
                {
                    Holders = new(set),
                    IsOlder = true,
                };
            }
        }
    }

    private static State? Step(State state, Wish wish) =>
        SyncPlan.Next(
            new(
                state.IsOurs,
                state.Election,
                state.Commit,
                wish.Active,
                state.Ready,
                wish.Wanted,
                wish.EachConfirms,
                wish.IsStrict
            )
        ) switch
        {
            SyncStep.WriteElection write => state with { IsOurs = true, Election = write.To },
            SyncStep.SetCommit set => state with { Commit = set.To, Ready = default, IsOlder = true },
            _ => null,
        };

    /// <summary>The primary is gone, and this one leads: the old primary, which has everything, takes its place among the others.</summary>
    private static State Elected(State state, MemberSet winner)
    {
        var election = new ElectionRule(state.Election.Voters | winner, state.Election.Quorum);
        return new(
            IsOurs: false,
            election,
            SyncPlan.Under(election, isQuorum: true),
            Ready: default,
            state.Holders | winner,
            IsOlder: true
        );
    }
}
