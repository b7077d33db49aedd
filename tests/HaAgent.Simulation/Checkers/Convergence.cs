using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>L1: once faults have stopped, one leads, is primary, and every other server streams from it, with no human help.</summary>
internal sealed class Convergence(SimCluster cluster)
{
    private readonly HashSet<string> _excuses = [];

    /// <summary>Null when it has; else what is not so yet.</summary>
    public string? WhatIsMissing()
    {
        if (cluster.LeaderNode is not { } leader)
        {
            if (
                cluster.Plan.CheckTimeline
                && cluster.Nodes.Any(IsBehind)
                && cluster.Nodes.All(node =>
                    IsBehind(node)
                    || node.Agent is { LastReason: ReasonId.LagTooLarge }
                    || node.Server.Directory.Content is DirectoryContent.Empty or DirectoryContent.Partial
                )
            )
            {
                Excuse("the operator is needed: check_timeline, and the newest timeline is gone with its directory");
                return null;
            }

            if (
                cluster.Nodes.Any(node => node.Agent is { LastReason: ReasonId.LagTooLarge })
                && cluster.Nodes.All(node =>
                    node.Agent is { LastReason: ReasonId.LagTooLarge }
                    || node.Server.Directory.Content is DirectoryContent.Empty or DirectoryContent.Partial
                )
            )
            {
                Excuse(
                    "the operator is needed: who was near the last leader has lost its directory, and the others lack too much"
                );
                return null;
            }

            if (
                cluster.Nodes.Any(node => node.Agent is { LastReason: ReasonId.NotSynchronous })
                && cluster.Nodes.All(node =>
                    node.Agent is { LastReason: ReasonId.NotSynchronous } || node.Server.Directory.CameBack
                )
            )
            {
                Excuse("the operator is needed: who alone had every commit wrote where another volume is mounted now");
                return null;
            }

            if (
                cluster.LeaderWasNamedByHand
                && cluster.Nodes.All(node =>
                    node.Agent is { LastReason: ReasonId.LagTooLarge or ReasonId.AnotherIsAhead }
                )
            )
            {
                Excuse(
                    "the operator is needed: beside the leader that he named the old one wrote on, and nobody is near its last word"
                );
                return null; // maximum_lag_on_failover: haagentctl failover --candidate
            }

            if (
                cluster.Etcd.WasRolledBack
                && cluster.Etcd.Find(SimCluster.Prefix + "initialize")?.Value is { Length: > 0 } named
                && cluster.Nodes.All(node => node.Server.Directory.SystemIdentifier != named)
            )
            {
                Excuse("the operator is needed: the store names a cluster whose data is nowhere any more");
                return null; // founded when the store had lost its data, by a node whose volume came back with the first one's
            }

            return $"nobody leads (the leader key holds {cluster.Leader ?? "nothing"})";
        }

        if (!leader.Server.IsWritable)
        {
            return $"{leader} leads and takes no writes ({leader.ServerState}; {leader.Agent?.Board.Latest?.ReasonText})";
        }

        if (
            cluster.Nodes.FirstOrDefault(node => node.Agent is { IsToldToEnd: true, Process.IsDead: false }) is
            { } ending
        )
        {
            return $"{ending}'s agent was told to end, and has yet to";
        }

        // A switchover that others decided may stay untold for minutes; what this node itself does is told at its end.
        if (
            cluster.Asked.FirstOrDefault(asked =>
                asked
                    is {
                        Agent.Process.IsDead: false,
                        Ticket:
                        {
                            Finished.IsCompleted: false,
                            Request: not (OperatorRequest.Switchover or OperatorRequest.Failover)
                        }
                    }
            ) is
            { Ticket: { } open } never
        )
        {
            return $"{never.Agent.Process.Host} owes the answer to {open.Request}";
        }

        foreach (var node in cluster.Nodes)
        {
            if (node != leader && !node.StreamsFrom(leader))
            {
                if (
                    IsOnATimelineOfTheSameNumber(node, leader)
                    && !cluster.Plan.MayDiscard
                    && node.Agent is { Board.Latest.State: PostgresState.Diverged }
                )
                {
                    Excuse(
                        "the operator is needed: two timelines of one number were begun by hand, and the settings forbid a new copy"
                    );
                    continue; // pg_rewind sees nothing to do; haagentctl list shows the replica as diverged
                }

                if (node.Server.Run?.Receiver.Problem.EndsWith("was removed", StringComparison.Ordinal) == true)
                {
                    Excuse("replica needs a new copy: its WAL is gone everywhere");
                    continue; // haagentctl reinit: no agent makes a new copy of a server unasked whose history is sound
                }

                if (
                    cluster.Etcd.WasRolledBack
                    && node.Server.Directory.SystemIdentifier is { Length: > 0 } system
                    && system != leader.Server.Directory.SystemIdentifier
                )
                {
                    Excuse("the operator is needed: a second cluster was founded when the store had lost its data");
                    continue; // by a node that had lost its own, before the others could write themselves down again
                }

                if (node.Server.Directory is { IsBroken: true } && !cluster.Plan.MayDiscard)
                {
                    Excuse("the operator is needed: a rewind was broken off, and the settings forbid a new copy");
                    continue;
                }

                if (node.Server.Directory is { CameBack: true, Content: DirectoryContent.Partial, IsMarked: false })
                {
                    Excuse("the operator is needed: a volume came back with a copy that was broken off when it went");
                    continue; // the marker was taken away with the copy that followed: what lies there may be anybody's
                }

                return $"{node} does not stream from {leader} ({node.ServerState}; {node.Agent?.Board.Latest?.ReasonText})";
            }
        }

        return null;
    }

    /// <summary>Once in a history, however often it is looked at.</summary>
    private void Excuse(string why)
    {
        if (_excuses.Add(why))
        {
            cluster.World.Count(why);
        }
    }

    private static bool IsBehind(SimNode node) => node.Agent is { LastReason: ReasonId.TimelineBehind };

    /// <summary>The leader's history has a timeline of the number that this server is on, but it is another one.</summary>
    private static bool IsOnATimelineOfTheSameNumber(SimNode node, SimNode leader)
    {
        var own = node.Server.Run is null ? null : node.Server.Directory.Branch;
        for (var branch = leader.Server.Directory.Branch; own is not null && branch is not null; branch = branch.Parent)
        {
            if (branch.Number == own.Number)
            {
                return branch != own;
            }
        }

        return false;
    }
}
