using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Faults;

/// <summary>Operator actions, performed at random times.</summary>
internal static class OperatorFaults
{
    public static readonly ImmutableArray<FaultKind> All =
    [
        new("switchover", 8, Switchover),
        new("manual failover", 4, Failover),
        new("switchover scheduled", 5, ScheduleSwitchover),
        new("scheduled switchover canceled", 5, WithdrawSwitchover),
        new("reload requested", 4, Reload),
        new("restart requested", 6, Restart),
        new("restart scheduled", 5, ScheduleRestart),
        new("reinitialize requested", 6, Reinitialize),
        new("pause and resume", 4, Pause),
        new("leader key deleted manually", 4, DeleteLeader),
        new("leader key put manually", 4, PutLeader),
        new("configuration changed", 4, ChangeConfig),
        new("synchronous mode changed", 5, ChangeSynchronous),
        new("failsafe mode switched", 5, SwitchFailsafe),
    ];

    private static FaultInAction? Switchover(FaultScene s)
    {
        if (s.Cluster.LeaderNode is not { } leader)
        {
            return null;
        }

        var candidate = s.Chance.Happens(0.7) ? s.OtherThan(leader) : null;
        s.Cluster.Switchover(leader, candidate);
        s.Matters("switchover");
        if (candidate is not null && s.Chance.Happens(0.2))
        {
            s.World.Time.After(s.Chance.Milliseconds(0, 600), () =>
            {
                candidate.KillAgent(stay: true);
                candidate.Server.Kill();
            });
            return new($"{leader} to {candidate}, which dies meanwhile", s.Chance.Seconds(5, 30), candidate.StartAgent);
        }

        return new($"{leader} to {candidate?.Name ?? "any member"}", TimeSpan.Zero);
    }

    private static FaultInAction SwitchFailsafe(FaultScene s)
    {
        s.Cluster.SwitchFailsafe();
        s.Matters("failsafe mode switched");
        return new(s.Cluster.IsFailsafe ? "on" : "off", TimeSpan.Zero);
    }

    private static FaultInAction? Failover(FaultScene s)
    {
        var leader = s.Cluster.LeaderNode;
        if (s.OtherThan(leader ?? s.Cluster.Nodes[0]) is not { } candidate)
        {
            return null;
        }

        s.Cluster.Failover(candidate);
        s.Matters("manual failover");
        return new($"to {candidate}", TimeSpan.Zero);
    }

    private static FaultInAction? ScheduleSwitchover(FaultScene s)
    {
        if (s.Cluster.LeaderNode is not { Agent: { } agent } leader)
        {
            return null;
        }

        var (candidate, after) = (s.Chance.Happens(0.7) ? s.OtherThan(leader) : null, s.Chance.Seconds(0, 20));
        s.Cluster.Ask(
            leader,
            new OperatorRequest.Switchover(new(leader.Name), new(candidate?.Name ?? ""), agent.UtcNow + after),
            after
        );
        s.Matters("switchover scheduled");
        return new($"{leader} to {candidate?.Name ?? "any member"} in {after.TotalSeconds:0.0} s", after);
    }

    /// <summary>
    /// Cancels a scheduled switchover just before it is due, when the leader may already have started it.
    /// </summary>
    private static FaultInAction? WithdrawSwitchover(FaultScene s)
    {
        if (ScheduleSwitchover(s) is not { } scheduled)
        {
            return null;
        }

        var after = scheduled.Lasts - s.Chance.Milliseconds(0, 500);
        s.Matters("scheduled switchover canceled");
        return new(scheduled.What, after > TimeSpan.Zero ? after : TimeSpan.Zero, s.Cluster.WithdrawSwitchover);
    }

    private static FaultInAction? Reload(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Agent is null)
        {
            return null;
        }

        s.Cluster.Ask(node, new OperatorRequest.Reload());
        s.Matters("reload requested");
        return new($"{node}", TimeSpan.Zero);
    }

    private static FaultInAction? Restart(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Agent is null)
        {
            return null;
        }

        s.Cluster.Ask(
            node,
            new OperatorRequest.Restart(Filter(s), s.Chance.Happens(0.3) ? s.Chance.Seconds(1, 30) : null)
        );
        s.Matters("restart requested");
        return new($"{node}", TimeSpan.Zero);
    }

    private static FaultInAction? ScheduleRestart(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Agent is not { } agent)
        {
            return null;
        }

        var after = s.Chance.Seconds(0, 20);
        s.Cluster.Ask(
            node,
            new OperatorRequest.ScheduleRestart(new(agent.UtcNow + after, Filter(s), null, "{}")),
            after
        );
        s.Matters("restart scheduled");
        return s.Chance.Happens(0.2)
            ? new($"{node}, canceled", after / 2, () => s.Cluster.Ask(node, new OperatorRequest.CancelRestart()))
            : new($"{node} in {after.TotalSeconds:0.0} s", after);
    }

    /// <summary>One restart in four applies to one role only. The role may change before the restart is due.</summary>
    private static RestartFilter Filter(FaultScene s) =>
        s.Chance.Happens(0.25)
            ? new(s.Chance.OneOf<PostgresRole?>([PostgresRole.Primary, PostgresRole.Replica]), 0, Pending: false)
            : default;

    private static FaultInAction? Reinitialize(FaultScene s)
    {
        var node =
            s.Cluster.LeaderNode is { } leader && s.Chance.Happens(0.9)
                ? s.OtherThan(leader)
                : s.Chance.OneOf(s.Cluster.Nodes);
        if (node?.Agent is null)
        {
            return null;
        }

        s.Cluster.Ask(
            node,
            new OperatorRequest.Reinitialize(Force: s.Chance.Happens(0.3), FromLeader: s.Chance.Happens(0.3))
        );
        s.Matters("reinitialize requested");
        return new($"{node}", TimeSpan.Zero);
    }

    private static FaultInAction Pause(FaultScene s)
    {
        s.Exceptions.BeginPause();
        s.Cluster.PutConfig(pause: true);
        s.Matters("pause and resume");
        return new("", s.Chance.Seconds(5, 60), () =>
        {
            s.Cluster.PutConfig(pause: false);
            s.Exceptions.EndPause();
        });
    }

    private static FaultInAction? DeleteLeader(FaultScene s)
    {
        if (s.Cluster.Leader is null)
        {
            return null;
        }

        s.Exceptions.NoteLeaderKeyEdit();
        s.Etcd.Faults.Delete(SimCluster.Prefix + "leader");
        s.Matters("leader key deleted manually");
        return new("", TimeSpan.Zero);
    }

    private static FaultInAction PutLeader(FaultScene s)
    {
        s.Exceptions.NoteLeaderKeyEdit();
        var name = s.Chance.OneOf(s.Cluster.Nodes).Name;
        s.Etcd.Faults.Put(SimCluster.Prefix + "leader", name);
        s.Cluster.LeaderWasNamedByHand = true;
        s.Matters("leader key put manually");
        return new($"{name}, without a lease", s.Chance.Seconds(5, 30), () =>
        {
            // A key without a lease never expires, so the operator must delete it.
            s.Exceptions.NoteLeaderKeyEdit();
            if (s.Etcd.LeaderLease(SimCluster.Prefix) == 0)
            {
                s.Etcd.Faults.Delete(SimCluster.Prefix + "leader");
            }
        });
    }

    private static FaultInAction ChangeSynchronous(FaultScene s)
    {
        s.Cluster.ChangeSynchronous(
            (s.Chance.OneOf(["on", "quorum", "quorum", "on", "off"]), s.Chance.Happens(0.3), s.Chance.OneOf([1, 2]))
        );
        s.Matters("synchronous mode changed");
        return new($"{s.Cluster.Synchronous}", TimeSpan.Zero);
    }

    private static FaultInAction ChangeConfig(FaultScene s)
    {
        s.Cluster.ChangeTimes(s.Chance.OneOf<(int, int, int)>([(30, 10, 10), (20, 5, 5), (40, 10, 10)]));
        s.Matters("configuration changed");
        return new($"ttl {s.Cluster.Times.Ttl}", TimeSpan.Zero);
    }
}
