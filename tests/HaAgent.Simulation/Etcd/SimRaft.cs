using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>One member's belief: which term it is, who leads; and how it comes to lead itself.</summary>
/// <remarks>
/// Heartbeats, elections (with pre-vote and check-quorum, as etcd has them) and majorities are not messages: who reaches whom at that instant
/// is looked up. There is one order of entries for all members, see <see cref="SimState"/>. No client can see more of a log.
/// </remarks>
internal sealed class SimRaft(SimMember self, SimEtcd cluster, Chance chance)
{
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(1);

    private TimeSpan _quorumDueAt;
    private TimeSpan _electionDueAt;
    private TimeSpan _heardAt;
    private bool _wasFollowed;

    public ulong Term { get; private set; } = 2;

    /// <summary>By its own belief, which may be out of date.</summary>
    public bool IsLeader => Leader == self;

    /// <summary>Whom it takes for the leader; null: nobody.</summary>
    public SimMember? Leader { get; private set; }

    /// <summary>When it last ticked. A process that was held up finds this long ago, unless its next tick is faster.</summary>
    public TimeSpan TickedAt { get; set; }

    /// <summary>Does a majority follow it now, itself included? Then nobody leads in a newer term.</summary>
    public bool IsFollowed =>
        cluster.Members.Count(member => member == self || (IsLinked(member) && member.Raft.Term <= Term))
        >= cluster.Majority;

    /// <summary>Does it lead, or has it heard its leader a moment ago? Then it votes for nobody else.</summary>
    private bool IsLoyal => IsLeader || (Leader is not null && Now - _heardAt < ElectionTimeout);

    private TimeSpan Now => cluster.World.Time.Now;

    /// <summary>Begins anew, with nothing.</summary>
    public void Wipe()
    {
        Term = 1;
        Restart();
    }

    /// <summary>The term is on disk; who leads is not.</summary>
    public void Restart()
    {
        Leader = null;
        TickedAt = Now;
        AwaitElection();
    }

    /// <summary>What a member does ten times a second.</summary>
    public void Tick()
    {
        TickedAt = Now;
        if (IsLeader)
        {
            Heartbeat();
        }
        else if (Now >= _electionDueAt && !TryWin(evenIfOthersHearALeader: false))
        {
            AwaitElection();
            SetLeader(null); // what waits here for a leader goes on waiting
        }
    }

    /// <summary>Takes a command if this member leads, or passes it on to whom it takes for the leader.</summary>
    /// <returns>False when there is nobody to pass it on to: it is dropped.</returns>
    public bool Propose(SimCommand command)
    {
        if (IsLeader)
        {
            // What a leader is told when others have gone past it is lost, and nobody says so.
            if (Term == cluster.Term)
            {
                cluster.State.Propose(command);
                self.Process.After(chance.Milliseconds(0.3, 1.3), Decide);
            }

            return true;
        }

        if (Leader is not { } leader)
        {
            return false;
        }

        cluster.SendToPeer(self, leader, () => leader.Raft.Propose(command));
        return true;
    }

    /// <summary>A leader asks the others whether it still leads, before it says what is current.</summary>
    public void Confirm(Action<bool> told) =>
        self.Process.After(cluster.Majority == 1 ? TimeSpan.Zero : chance.Milliseconds(0.2, 1.2), () =>
            told(IsLeader && IsFollowed)
        );

    /// <summary>Wins an election by whoever votes for it now.</summary>
    /// <returns>False when there is no majority for it.</returns>
    public bool TryWin(bool evenIfOthersHearALeader)
    {
        var voters = cluster
            .Members.Where(member =>
                member == self || (IsLinked(member) && (evenIfOthersHearALeader || !member.Raft.IsLoyal))
            )
            .ToArray();
        if (voters.Length < cluster.Majority)
        {
            return false;
        }

        var term = voters.Max(voter => voter.Raft.Term) + 1;
        foreach (var voter in voters)
        {
            voter.Raft.Learn(term, leader: null);
        }

        Lead();
        return true;
    }

    private bool IsLinked(SimMember other) => other.IsUp && cluster.AreLinked(self, other);

    private void Lead()
    {
        _quorumDueAt = Now + ElectionTimeout;
        SetLeader(self);
        cluster.NoteElection(self);
        cluster.State.LoseSomeProposals(chance);
        self.Server.Apply(cluster.State.Decided.Count);
        self.Server.Lessor.Promote();
        Heartbeat();
        TellOthers();
    }

    private void Heartbeat()
    {
        foreach (var follower in cluster.Members)
        {
            if (follower == self || !follower.IsUp || !cluster.Reaches(self, follower))
            {
                continue;
            }

            if (follower.Raft.Term <= Term)
            {
                follower.Raft.Hear(self, Term, self.Server.Applied);
            }
            else if (IsLinked(follower))
            {
                Learn(follower.Raft.Term, leader: null);
                return;
            }
        }

        Decide();
        _wasFollowed |= IsFollowed;
        if (Now < _quorumDueAt)
        {
            return;
        }

        if (!_wasFollowed)
        {
            cluster.Note($"{self.Name} steps down: no majority answers");
            Learn(Term, leader: null);
            return;
        }

        _wasFollowed = false;
        _quorumDueAt = Now + ElectionTimeout;
    }

    /// <summary>What a majority has is decided, and the others are told.</summary>
    private void Decide()
    {
        if (!IsLeader || !IsFollowed)
        {
            return;
        }

        cluster.State.Decide();
        var decided = cluster.State.Decided.Count;
        if (decided > self.Server.Applied)
        {
            self.Server.Apply(decided);
            TellOthers();
        }
    }

    /// <summary>In messages: a leader that stood still finds them when it goes on, and knows then, before its next tick, that it leads no more.</summary>
    private void TellOthers()
    {
        var (term, decided) = (Term, self.Server.Applied);
        foreach (var other in cluster.Members.Where(member => member != self))
        {
            cluster.SendToPeer(self, other, () => other.Raft.Hear(self, term, decided));
        }
    }

    /// <summary>Word of a leader, and of how much is decided.</summary>
    private void Hear(SimMember leader, ulong term, int decided)
    {
        if (term < Term)
        {
            return;
        }

        self.Server.Learn(decided);
        _heardAt = Now;
        AwaitElection();
        if (term > Term || Leader != leader)
        {
            Learn(term, leader);
        }
    }

    private void Learn(ulong term, SimMember? leader)
    {
        Term = term;
        AwaitElection();
        SetLeader(leader);
    }

    private void SetLeader(SimMember? leader)
    {
        if (Leader != leader)
        {
            Leader = leader;
            self.Server.OnLeaderChanged();
        }
    }

    private void AwaitElection() => _electionDueAt = Now + chance.Between(ElectionTimeout, ElectionTimeout * 2);
}
