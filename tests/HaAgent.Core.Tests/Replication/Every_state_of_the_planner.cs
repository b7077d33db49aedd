using System.Collections;
using System.Numerics;
using HaAgent.Core.Replication;

namespace HaAgent.Core.Tests.Replication;

/// <summary>
/// Explores every state of a primary with up to four standbys: commits, standbys that come and go, changes of settings,
/// and failovers. In each state, every electable member must have every acknowledged commit.
/// </summary>
/// <remarks>
/// The model tracks one arbitrary commit at a time, because the invariant applies to each commit separately.
/// </remarks>
public class Every_state_of_the_planner(ITestOutputHelper output)
{
    private const int MostSteps = 8;

    /// <summary>One state of the model.</summary>
    /// <param name="Holders">The standbys that have the tracked commit.</param>
    /// <param name="IsOlder">Whether the tracked commit predates the current commit quorum.</param>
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
            Assert.True(quorum >= 0 && (quorum < voters.Count || voters.IsEmpty), $"no member can be elected: {state}");
            Assert.True(
                (voters - state.Holders).Count <= quorum || voters.IsEmpty,
                $"{quorum + 1} voters without the commit can elect: {state}"
            );
            open.Push(state);
        }
    }

    /// <summary>
    /// With a fixed goal and standbys that keep up, the plan reaches the goal in a bounded number of steps.
    /// </summary>
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void Comes_to_what_the_settings_ask_for(int nodes)
    {
        var others = nodes - 1;
        var wishes = Wishes(others).ToArray();
        var starts = new HashSet<State>();
        foreach (var first in wishes)
        {
            var state = new State(IsOurs: true, ElectionRule.OnlyThisNode, default, default, default, IsOlder: true);
            while (Step(state, first) is { } next)
            {
                state = next with { Ready = next.Commit.Standbys };
                starts.Add(state);
            }
        }

        Assert.All(starts, start => Assert.All(wishes, wish => AssertConverges(start, wish)));
    }

    private static void AssertConverges(State start, Wish wish)
    {
        var state = start;
        for (var steps = 0; Step(state, wish) is { } next; steps++)
        {
            Assert.True(steps < MostSteps, $"from {start} to {wish}: {state}");
            state = next with { Ready = next.Commit.Standbys };
        }

        if (!(wish.Active.IsEmpty && wish.IsStrict))
        {
            var needed = wish.EachConfirms ? wish.Active.Count : Math.Min(wish.Wanted, wish.Active.Count);
            Assert.Equal((wish.Active, needed), (state.Commit.Standbys, state.Commit.Confirmations));
            Assert.Equal(new ElectionRule(wish.Active, wish.Active.Count - needed), state.Election);
        }
    }

    private static IEnumerable<Wish> Wishes(int others) =>
        from active in Enumerable.Range(0, 1 << others)
        from wanted in Enumerable.Range(1, others + 1)
        from each in (bool[])[false, true]
        from strict in (bool[])[false, true]
        let chosen = new MemberSet((ulong)active)
        where !each || chosen.Count <= wanted // mode "on" lists at most the node count
        select new Wish(chosen, wanted, each, strict);

    private static IEnumerable<State> Moves(State state, int others, Wish[] wishes)
    {
        // A new commit is acknowledged as soon as the minimum number of standbys has it.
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
                // The standby catches up with all WAL written before the current commit quorum took effect.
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

    /// <summary>
    /// Returns the states in which a commit is acknowledged while only some processes have reloaded the parameter.
    /// </summary>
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

    /// <summary>
    /// Returns the state after a failover to <paramref name="winner"/>. The old primary, which has every commit, takes
    /// the winner's index among the standbys.
    /// </summary>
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
