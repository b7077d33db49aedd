using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>The Raft state of one member: its term, its view of the leader, and elections.</summary>
/// <remarks>
/// Heartbeats, elections (with pre-vote and check-quorum, as in etcd) and quorum checks are not sent as messages. They
/// are evaluated from the network's reachability at that instant. All members share one log, <see cref="SimState"/>. A
/// client cannot observe the difference.
/// </remarks>
internal sealed class SimRaft(SimMember self, SimEtcd cluster, Chance chance)
{
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(1);

    private TimeSpan _quorumDueAt;
    private TimeSpan _electionDueAt;
    private TimeSpan _heardAt;
    private bool _wasFollowed;

    public ulong Term { get; private set; } = 2;

    /// <summary>True if this member believes that it is the leader. The belief may be out of date.</summary>
    public bool IsLeader => Leader == self;

    /// <summary>The member that this member believes to be the leader, or null.</summary>
    public SimMember? Leader { get; private set; }

    /// <summary>The time of the last tick. After a stall it is old, unless the next tick runs first.</summary>
    public TimeSpan TickedAt { get; set; }

    /// <summary>True if a majority, including this member, is reachable and has no higher term.</summary>
    public bool IsFollowed =>
        cluster.Members.Count(member => member == self || (IsLinked(member) && member.Raft.Term <= Term))
        >= cluster.Majority;

    /// <summary>True if this member is the leader or recently had a heartbeat. It then rejects vote requests.</summary>
    private bool IsLoyal => IsLeader || (Leader is not null && Now - _heardAt < ElectionTimeout);

    private TimeSpan Now => cluster.World.Time.Now;

    /// <summary>Resets the member to the state of a new cluster.</summary>
    public void Wipe()
    {
        Term = 1;
        Restart();
    }

    /// <summary>Restarts the member. The term is persistent, but the identity of the leader is not.</summary>
    public void Restart()
    {
        Leader = null;
        TickedAt = Now;
        AwaitElection();
    }

    /// <summary>Called about ten times per second.</summary>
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
            SetLeader(null); // Calls that wait for a leader keep waiting.
        }
    }

    /// <summary>
    /// Appends a command to the log if this member is the leader; otherwise forwards it to the leader.
    /// </summary>
    /// <returns>False if the command was dropped because no leader is known.</returns>
    public bool Propose(SimCommand command)
    {
        if (IsLeader)
        {
            // A deposed leader accepts the proposal, which is then lost without an error.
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

    /// <summary>Verifies with a quorum that this member is still the leader, as a linearizable read requires.</summary>
    public void Confirm(Action<bool> told) =>
        self.Process.After(cluster.Majority == 1 ? TimeSpan.Zero : chance.Milliseconds(0.2, 1.2), () =>
            told(IsLeader && IsFollowed)
        );

    /// <summary>Holds an election among the members that are reachable now.</summary>
    /// <param name="evenIfOthersHearALeader">If true, members vote even if they have an active leader.</param>
    /// <returns>False if this member does not get a majority.</returns>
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
            cluster.Note($"{self.Name} steps down: no quorum");
            Learn(Term, leader: null);
            return;
        }

        _wasFollowed = false;
        _quorumDueAt = Now + ElectionTimeout;
    }

    /// <summary>Commits the pending proposals if there is a quorum, and notifies the followers.</summary>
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

    /// <summary>
    /// Uses real messages, so that a stalled former leader can receive them when it resumes and step down before its
    /// next tick.
    /// </summary>
    private void TellOthers()
    {
        var (term, decided) = (Term, self.Server.Applied);
        foreach (var other in cluster.Members.Where(member => member != self))
        {
            cluster.SendToPeer(self, other, () => other.Raft.Hear(self, term, decided));
        }
    }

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
