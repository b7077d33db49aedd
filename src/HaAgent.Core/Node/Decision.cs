using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>What this node will do next, and why. Exactly one per turn.</summary>
public abstract record Decision
{
    private Decision(Reason reason) => Reason = reason;

    public Reason Reason { get; }

    /// <summary>Nothing but upkeep until something changes or the next tick is due.</summary>
    /// <param name="Until">Look again then, even if nothing changed; null: at the next tick.</param>
    public sealed record Wait(Reason Why, Instant? Until = null) : Decision(Why);

    /// <summary>Prolong the lease on the leader key and confirm it.</summary>
    /// <param name="MayCreate">If the key is gone, create it: only where no confirmed lease was lost.</param>
    public sealed record RenewLease(bool MayCreate, Reason Why) : Decision(Why);

    public sealed record RaceForLease(Reason Why) : Decision(Why)
    {
        /// <summary>On what grounds this node acquires the lock.</summary>
        public Leadership.LockOrigin Origin { get; init; }
    }

    /// <summary>After a rollback of the DCS: overwrite the leader key if it still has this version.</summary>
    public sealed record ReclaimLease(Cluster.DcsVersion Over, Reason Why) : Decision(Why);

    /// <summary>The node that has created the cluster puts the first leader key.</summary>
    public sealed record TakeLease(Reason Why) : Decision(Why);

    /// <summary>Give the leader key away.</summary>
    /// <param name="FinalPosition">Written as <c>optime</c> first, when known.</param>
    /// <param name="HoldBack">For how long not to take it again.</param>
    public sealed record ReleaseLease(Lsn FinalPosition, TimeSpan HoldBack, Reason Why) : Decision(Why);

    public sealed record AskPeers(ImmutableArray<Election.PeerAddress> Peers, TimeSpan Timeout, Reason Why)
        : Decision(Why);

    /// <summary>Ask every member whether this primary may go on while the store is silent.</summary>
    public sealed record AskConsent(ImmutableArray<Election.PeerAddress> Members, TimeSpan Timeout, Reason Why)
        : Decision(Why);

    /// <summary>Stop accepting writes by <paramref name="Deadline"/>, whatever it costs (S1, S2).</summary>
    public sealed record Fence(Instant Deadline, Reason Why) : Decision(Why);

    /// <summary>Tell the store which number the next timeline will have, before PostgreSQL is promoted.</summary>
    public sealed record ReserveTimeline(Timeline Next, Reason Why) : Decision(Why);

    public sealed record StartJob(JobSpec Job, Reason Why) : Decision(Why)
    {
        /// <summary>The operation whose first step this is; null: it begins none.</summary>
        public Operation? Begins { get; init; }
    }

    public sealed record CancelJob(long JobId, Reason Why) : Decision(Why);

    public sealed record AnswerPermit(long JobId, bool Granted, Reason Why) : Decision(Why);

    /// <summary>Win the right to found the cluster.</summary>
    public sealed record CreateInitialize(Reason Why) : Decision(Why);

    /// <param name="KeyExists">Overwrite what was seen; else create only.</param>
    public sealed record WriteInitialize(string SystemIdentifier, bool KeyExists, Reason Why) : Decision(Why);

    /// <summary>The bootstrap has failed: another node may now create the cluster.</summary>
    public sealed record DeleteInitialize(Reason Why) : Decision(Why);

    /// <summary>Write the dynamic configuration known here, if the store still has none.</summary>
    /// <param name="Version">Of the key that holds none.</param>
    public sealed record WriteConfig(Cluster.DcsVersion Version, Reason Why) : Decision(Why);

    /// <summary>Clear the failover request.</summary>
    public sealed record ClearFailover(Cluster.DcsVersion Version, Reason Why) : Decision(Why);

    /// <summary>The time of a scheduled switchover has come: leave the request without it.</summary>
    public sealed record BeginScheduledSwitchover(Reason Why) : Decision(Why);

    /// <summary>Write a candidate into a switchover request that names none.</summary>
    public sealed record NameCandidate(NodeName Candidate, Reason Why) : Decision(Why);

    /// <summary>The time of the scheduled restart has come: carry it out, or forget it.</summary>
    public sealed record EndSchedule(bool Restart, Reason Why) : Decision(Why);

    /// <summary>Answer an operator: do what was asked.</summary>
    public sealed record Admit(long RequestId, Reason Why) : Decision(Why);

    public sealed record Refuse(long RequestId, int Code, string Text, Reason Why) : Decision(Why);

    /// <summary>End the process.</summary>
    /// <param name="StopFirst">Run the ending sequence first: PostgreSQL is stopped. Else it is left as it is.</param>
    public sealed record Exit(int Code, bool StopFirst, Reason Why) : Decision(Why);
}

/// <summary>A decision with the id of the row that made it.</summary>
public readonly record struct Ruled(string RuleId, Decision Decision);
