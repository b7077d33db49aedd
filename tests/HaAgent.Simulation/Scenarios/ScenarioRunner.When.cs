using System.Text.RegularExpressions;
using Etcdserverpb;
using HaAgent.Core.State.Server;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Faults;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Scenarios;

/// <summary>The <c>when</c> steps for agents, guards, hosts, the network and etcd.</summary>
internal sealed partial class ScenarioRunner
{
    private void RunWhen(string text)
    {
        foreach (var (pattern, act) in GeneralSteps.Concat(ServerSteps).Concat(RequestSteps).Concat(RollbackSteps))
        {
            if (Regex.Match(text, $"^{pattern}$") is { Success: true } match)
            {
                act(this, match.Groups);
                return;
            }
        }

        throw new ScenarioException("unknown step");
    }

    private static readonly (string Pattern, Action<ScenarioRunner, GroupCollection> Act)[] GeneralSteps =
    [
        (@"([\d.]+) s pass", (runner, groups) => runner.RunFor(ParseSeconds(groups[1].Value))),
        (@"(\w+)'s agent is frozen", (runner, groups) => runner.GetAgent(groups).Process.Freeze()),
        (@"(\w+)'s agent is frozen as soon as it decides (\w+)", (runner, groups) =>
            runner.OnDecision(runner.GetNode(groups[1].Value), groups[2].Value, node => node.Agent?.Process.Freeze())
        ),
        (@"the first agent that decides (\w+) is frozen", (runner, groups) =>
            runner.OnDecision(target: null, groups[1].Value, node => node.Agent?.Process.Freeze())
        ),
        (@"the first agent that decides (\w+) receives no replies from etcd", (runner, groups) =>
            runner.OnDecision(target: null, groups[1].Value, node => runner.CutFromEtcd(node, to: false, from: true))
        ),
        (@"all agents are thawed", (runner, _) => runner.ThawAgents()),
        (@"(\w+)'s agent is killed as soon as it decides (\w+)", (runner, groups) =>
            runner.OnDecision(runner.GetNode(groups[1].Value), groups[2].Value, node => node.KillAgent(stayDown: true))
        ),
        (@"(\w+)'s agent is thawed", (runner, groups) => runner.GetAgent(groups).Process.Thaw()),
        (@"(\w+)'s agent is killed", (runner, groups) => runner.GetNode(groups[1].Value).KillAgent(stayDown: true)),
        (@"(\w+)'s agent is restarted", (runner, groups) => runner.GetNode(groups[1].Value).KillAgent(stayDown: false)),
        (@"(\w+)'s agent is started", (runner, groups) => runner.GetNode(groups[1].Value).StartAgent()),
        (@"(\w+)'s agent is shut down", (runner, groups) => runner.GetAgent(groups).RequestShutdown()),
        (@"(\w+)'s guard is frozen", (runner, groups) => runner.GetNode(groups[1].Value).Guard.Process?.Freeze()),
        (@"(\w+)'s guard is thawed", (runner, groups) => runner.GetNode(groups[1].Value).Guard.Process?.Thaw()),
        (@"(\w+)'s guard is killed and cannot restart", (runner, groups) =>
            runner.GetNode(groups[1].Value).Guard.KillAndPreventRestart()
        ),
        (@"(\w+)'s guard can be started again", (runner, groups) =>
            runner.GetNode(groups[1].Value).Guard.CannotStart = false
        ),
        (@"(\w+)'s guard is killed", (runner, groups) => runner.GetNode(groups[1].Value).Guard.Process?.Kill()),
        (@"a copy of (\w+) archives a timeline", (runner, groups) =>
            ForeignTimeline.Archive(runner.GetNode(groups[1].Value).Server)
        ),
        (@"(\w+)'s host is frozen", (runner, groups) => runner.GetNode(groups[1].Value).Host.Freeze()),
        (@"(\w+)'s host is thawed", (runner, groups) => runner.GetNode(groups[1].Value).Host.Thaw()),
        (@"(\w+)'s host is lost", (runner, groups) => runner.Cluster.PowerOff(runner.GetNode(groups[1].Value))),
        (@"(\w+)'s host is back", (runner, groups) => runner.Cluster.PowerOn(runner.GetNode(groups[1].Value))),
        (@"(\w+)'s wall clock jumps by (-?[\d.]+) s", (runner, groups) =>
            runner.GetNode(groups[1].Value).Host.WallClockOffset += ParseSeconds(groups[2].Value)
        ),
        (@"(\w+)'s PostgreSQL is killed", (runner, groups) => runner.GetNode(groups[1].Value).Server.KillPostmaster()),
        (@"(\w+)'s PostgreSQL hangs", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Hang(HangKind.AllProcesses)
        ),
        (@"(\w+)'s disk hangs", (runner, groups) => runner.GetNode(groups[1].Value).Server.Hang(HangKind.Disk)),
        (@"(\w+)'s postmaster hangs and its backends keep running", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Hang(HangKind.PostmasterOnly)
        ),
        (@"(\w+)'s PostgreSQL resumes", (runner, groups) => runner.GetNode(groups[1].Value).Server.Resume()),
        (@"(\w+)'s disk is full", (runner, groups) => runner.GetNode(groups[1].Value).Server.SetDiskFull(isFull: true)),
        (@"(\w+)'s disk has space again", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.SetDiskFull(isFull: false)
        ),
        (@"(\w+)'s directory is unmounted", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.UnmountDirectory(unreadable: false)
        ),
        (@"(\w+)'s directory is mounted", (runner, groups) => runner.GetNode(groups[1].Value).Server.MountDirectory()),
        (@"(\w+)'s directory is lost", (runner, groups) => runner.GetNode(groups[1].Value).LoseDirectory()),
        (@"(\w+)'s next stop takes ([\d.]+) s", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.SlowNextStop(ParseSeconds(groups[2].Value))
        ),
        (@"(\w+)'s next crash recovery takes ([\d.]+) s", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.SlowNextRecovery(ParseSeconds(groups[2].Value))
        ),
        (@"(\w+)'s next promotion takes ([\d.]+) s", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.SlowNextPromote(ParseSeconds(groups[2].Value))
        ),
        (@"(\w+)'s next base backup fails", (runner, groups) =>
            runner.GetNode(groups[1].Value).Server.Faults.FailNextBackup = true
        ),
        (@"(\w+) is promoted manually", (runner, groups) => runner.GetNode(groups[1].Value).Server.PromoteManually()),
        (@"(\w+) is partitioned from etcd", (runner, groups) =>
            runner.CutFromEtcd(runner.GetNode(groups[1].Value), to: true, from: true)
        ),
        (@"(\w+)'s link to etcd is cut", (runner, groups) =>
            runner.CutFromEtcd(runner.GetNode(groups[1].Value), to: true, from: false)
        ),
        (@"etcd's link to (\w+) is cut", (runner, groups) =>
            runner.CutFromEtcd(runner.GetNode(groups[1].Value), to: false, from: true)
        ),
        (@"(\w+) and (\w+) are partitioned", (runner, groups) =>
            runner.World.Network.CutBoth(runner.GetNode(groups[1].Value).Name, runner.GetNode(groups[2].Value).Name)
        ),
        (@"(\w+)'s link to (\w+) is cut", (runner, groups) =>
            runner.World.Network.Cut(runner.GetNode(groups[1].Value).Name, runner.GetNode(groups[2].Value).Name)
        ),
        (@"(\w+) is isolated", (runner, groups) => runner.Isolate(groups)),
        (@"all links are healed", (runner, _) => runner.World.Network.HealAll()),
        (@"all links are healed, except for (\w+)'s replication connections", (runner, groups) =>
        {
            runner.World.Network.HealAll();
            runner.World.Network.StallReplication(runner.GetNode(groups[1].Value).Name);
        }),
        (@"etcd holds an election", (runner, _) => runner.Cluster.Etcd.Faults.ForceElection()),
        (@"etcd is compacted", (runner, _) => runner.Cluster.Etcd.Faults.Compact()),
        (@"(.+), as soon as (\w+) decides (\w+)", (runner, groups) =>
            runner.OnDecision(runner.GetNode(groups[2].Value), groups[3].Value, _ => runner.RunWhen(groups[1].Value))
        ),
        (@"(.+), as soon as (\w+) begins to shut down", (runner, groups) =>
            runner.OnIteration(
                runner.GetNode(groups[2].Value),
                "began to shut down",
                status => status.View?.Job is { Phase: JobPhase.Stopping },
                _ => runner.RunWhen(groups[1].Value)
            )
        ),
        (@"(.+), as soon as a reply to (\w+) is lost", (runner, groups) =>
            runner.OnLostReply(runner.GetNode(groups[2].Value), () => runner.RunWhen(groups[1].Value))
        ),
        (@"etcd is wiped and keeps its cluster id", (runner, _) =>
            runner.Cluster.Etcd.Faults.Wipe(keepsClusterId: true)
        ),
        (@"etcd is wiped", (runner, _) => runner.Cluster.Etcd.Faults.Wipe(keepsClusterId: false)),
        (@"etcd loses its quorum", (runner, _) => runner.SetQuorumLost(isLost: true)),
        (@"etcd has its quorum back", (runner, _) => runner.SetQuorumLost(isLost: false)),
        (@"etcd is restarted member by member", (runner, _) => runner.RestartEtcdMembers()),
        (@"etcd refuses writes", (runner, _) => runner.Cluster.Etcd.RefusesWrites = true),
        (@"etcd accepts writes again", (runner, _) => runner.Cluster.Etcd.RefusesWrites = false),
        (@"the leader's lease is revoked early", (runner, _) =>
            runner.Cluster.Etcd.Faults.RevokeLeaseEarly(SimCluster.Prefix + "leader")
        ),
        ("the leader's session is destroyed", (runner, _) =>
            runner.Cluster.Etcd.Faults.RevokeLeaseEarly(SimCluster.Prefix + "leader")
        ),
        (@"the lease of (\w+)'s member key is revoked", (runner, groups) =>
            runner.Cluster.Etcd.Faults.RevokeLeaseEarly(
                $"{SimCluster.Prefix}members/{runner.GetNode(groups[1].Value).Name}"
            )
        ),
        ("the earlier decisions are disregarded", (runner, _) => runner._decisions.Clear()),
        ("the key of a Patroni member appears", (runner, _) =>
            runner.Cluster.Etcd.Faults.Put(SimCluster.Prefix + "members/patroni", """{"state":"stopped"}""")
        ),
        ("the key of the Patroni member expires", (runner, _) =>
            runner.Cluster.Etcd.Faults.Delete(SimCluster.Prefix + "members/patroni")
        ),
        (@"the raft leader freezes before each of (\w+)'s next (\d+) renewals", (runner, groups) =>
            runner.FreezeRaftLeaderBeforeRenewals(runner.GetNode(groups[1].Value), ParseInt(groups[2].Value))
        ),
        (@"the raft leader is partitioned from the other members", (runner, _) => runner.CutRaftLeader()),
        (@"the reply to (\w+)'s next (\w+) is lost", (runner, groups) =>
            runner.Cluster.Etcd.Faults.LoseNextReply(
                runner.GetNode(groups[1].Value).Name,
                ParseRequestType(groups[2].Value)
            )
        ),
        (@"the reply to (\w+)'s next (\w+) is ([\d.]+) s late", (runner, groups) =>
            runner.Cluster.Etcd.Faults.DelayNextReply(
                runner.GetNode(groups[1].Value).Name,
                ParseRequestType(groups[2].Value),
                ParseSeconds(groups[3].Value)
            )
        ),
        (@"the leader key is deleted manually", (runner, _) =>
            runner.Cluster.Etcd.Faults.Delete(SimCluster.Prefix + "leader")
        ),
        (@"the leader key is set manually to (\w+)", (runner, groups) =>
            runner.Cluster.Etcd.Faults.Put(SimCluster.Prefix + "leader", runner.GetNode(groups[1].Value).Name)
        ),
        (@"an operator switches over", (runner, _) =>
            runner.Cluster.Operator.Switchover(runner.Leader, candidate: null)
        ),
        (@"an operator switches over to (\w+)", (runner, groups) =>
            runner.Cluster.Operator.Switchover(runner.Leader, runner.GetNode(groups[1].Value))
        ),
        (@"an operator fails over to (\w+)", (runner, groups) =>
            runner.Cluster.Operator.Failover(runner.GetNode(groups[1].Value))
        ),
        (@"an operator fails over to (\w+) and allows data loss", (runner, groups) =>
            runner.Cluster.Operator.Failover(runner.GetNode(groups[1].Value), allowDataLoss: true)
        ),
        (@"the ttl is set to (\d+)", (runner, groups) =>
            runner.Cluster.Config.ChangeTiming(
                (
                    ParseInt(groups[1].Value),
                    runner.Cluster.Config.Timing.LoopWait,
                    runner.Cluster.Config.Timing.RetryTimeout
                )
            )
        ),
        (@"the fast profile is selected", (runner, _) => runner.Cluster.Config.SelectFastProfile()),
        (@"the cluster is paused", (runner, _) => runner.SetPaused(isPaused: true)),
        (@"the pause ends", (runner, _) => runner.SetPaused(isPaused: false)),
        (@"all agents are restarted one by one", (runner, _) => runner.RestartAgents()),
    ];

    private SimNode Leader => Cluster.LeaderNode ?? throw new ScenarioException("there is no leader");

    private SimAgent GetAgent(GroupCollection groups) =>
        GetNode(groups[1].Value).Agent ?? throw new ScenarioException($"{groups[1].Value} has no agent");

    /// <summary>Runs an action once, when an agent publishes the given decision.</summary>
    /// <param name="target">The node to watch, or null for the first node that makes the decision.</param>
    private void OnDecision(SimNode? target, string decision, Action<SimNode> action)
    {
        var kinds = FindDecisionKinds(decision);
        OnIteration(
            target,
            $"decided {decision}",
            status => kinds.Contains(DecisionKind.From(status.Decision)),
            action
        );
    }

    private void OnIteration(SimNode? target, string trigger, Func<NodeStatus, bool> isTrigger, Action<SimNode> action)
    {
        void OnIterationCompleted(SimNode node, NodeStatus status)
        {
            if ((target is null || node == target) && isTrigger(status))
            {
                Cluster.IterationCompleted -= OnIterationCompleted;
                World.Log.Write("STEP", $"{node} {trigger}: triggering the step");
                action(node);
            }
        }

        Cluster.IterationCompleted += OnIterationCompleted;
    }

    private void ThawAgents()
    {
        foreach (var node in Cluster.Nodes)
        {
            node.Agent?.Process.Thaw();
        }
    }

    private static Type ParseRequestType(string name) =>
        name switch
        {
            "transaction" => typeof(TxnRequest),
            "keepalive" => typeof(LeaseKeepAliveRequest),
            "grant" => typeof(LeaseGrantRequest),
            "read" => typeof(RangeRequest),
            _ => throw new ScenarioException($"unknown request type: {name}"),
        };

    private void CutFromEtcd(SimNode node, bool to, bool from)
    {
        var name = node.Name;
        foreach (var host in Cluster.EtcdHosts)
        {
            if (to)
            {
                World.Network.Cut(name, host.Name);
            }

            if (from)
            {
                World.Network.Cut(host.Name, name);
            }
        }
    }

    private void Isolate(GroupCollection groups)
    {
        var name = GetNode(groups[1].Value).Name;
        foreach (
            var other in Cluster.Nodes.Select(node => node.Name).Concat(Cluster.EtcdHosts.Select(host => host.Name))
        )
        {
            if (other != name)
            {
                World.Network.CutBoth(name, other);
            }
        }
    }

    private void SetQuorumLost(bool isLost)
    {
        foreach (var member in Cluster.Etcd.Members.Take((Cluster.Etcd.Members.Count / 2) + 1))
        {
            if (isLost)
            {
                member.Kill();
            }
            else
            {
                Cluster.StartEtcd(member);
            }
        }
    }

    private void RestartEtcdMembers()
    {
        Cluster.Etcd.Faults.RollingRestart(TimeSpan.FromSeconds(5));
        RunFor(TimeSpan.FromSeconds(10 * Cluster.Etcd.Members.Count));
    }

    private void RestartAgents()
    {
        foreach (var node in Cluster.Nodes)
        {
            node.KillAgent(stayDown: false);
            RunFor(TimeSpan.FromSeconds(2));
        }
    }

    /// <summary>Each freeze is long enough for an election, and ends just after the keepalive has been sent.</summary>
    private void FreezeRaftLeaderBeforeRenewals(SimNode node, int count)
    {
        var interval = TimeSpan.FromSeconds(_plan.LoopWait);
        var leadTime = TimeSpan.FromSeconds(4);
        for (var i = 0; i < count; i++)
        {
            var previous = node.Guard.LastSetAt;
            WaitUntil("the lease is renewed", 2 * interval, () => node.Guard.LastSetAt > previous ? null : "it is not");
            RunFor(interval - leadTime);
            var process = GetRaftLeader().Process;
            process.Freeze();
            RunFor(leadTime + TimeSpan.FromSeconds(0.1));
            process.Thaw();
        }
    }

    private SimEtcdMember GetRaftLeader() =>
        Cluster.Etcd.RaftLeader ?? throw new ScenarioException("etcd has no leader");

    private void CutRaftLeader()
    {
        var leader = GetRaftLeader().Host;
        foreach (var other in Cluster.EtcdHosts)
        {
            if (other != leader)
            {
                World.Network.CutBoth(leader.Name, other.Name);
            }
        }
    }

    private void SetPaused(bool isPaused)
    {
        if (!isPaused && !Cluster.Config.IsPausedInDcs)
        {
            throw new ScenarioException("the cluster is not paused");
        }

        Cluster.Config.PutConfig(isPaused);
    }

    /// <summary>Runs an action once, when a response from etcd to this node is dropped.</summary>
    private void OnLostReply(SimNode target, Action act)
    {
        void OnLost(LostReply lost)
        {
            if (lost.Host == target.Name)
            {
                Cluster.Etcd.Faults.ReplyLost -= OnLost;
                World.Log.Write("STEP", $"a reply to {target} was lost: triggering the step");
                act();
            }
        }

        Cluster.Etcd.Faults.ReplyLost += OnLost;
    }
}
