using System.Collections.Immutable;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Faults;

/// <summary>Operator actions, performed at random times.</summary>
internal static class OperatorFaults
{
    private const string ManualRestart = "server restarted manually in a pause";

    public static readonly ImmutableArray<FaultKind> All =
    [
        new("switchover", 8, Switchover),
        new("manual failover", 4, Failover),
        new("switchover scheduled", 5, ScheduleSwitchover),
        new("scheduled switchover canceled", 5, CancelScheduledSwitchover),
        new("reload requested", 4, Reload),
        new("restart requested", 6, Restart),
        new("restart scheduled", 5, ScheduleRestart),
        new("reinitialize requested", 6, Reinitialize),
        new("pause and resume", 4, Pause),
        new(ManualRestart, 3, RestartDuringPause) { MinHits = 30 },
        new("leader key deleted manually", 4, DeleteLeaderKey),
        new("leader key put manually", 4, PutLeaderKey),
        new("configuration changed", 4, ChangeConfig),
        new("synchronous mode changed", 5, ChangeSynchronousMode),
        new("failsafe mode switched", 5, ToggleFailsafe),
    ];

    private static ActiveFault? Switchover(FaultContext context)
    {
        if (context.Cluster.LeaderNode is not { } leader)
        {
            return null;
        }

        var candidate = context.Random.NextBool(0.7) ? context.PickOtherNode(leader) : null;
        context.Cluster.Operator.Switchover(leader, candidate);
        context.RecordHit("switchover");
        if (candidate is not null && context.Random.NextBool(0.2))
        {
            context.World.Time.After(context.Random.Milliseconds(0, 600), () =>
            {
                candidate.KillAgent(stayDown: true);
                candidate.Server.KillPostmaster();
            });
            return new(
                $"{leader} to {candidate}, which dies meanwhile",
                context.Random.Seconds(5, 30),
                candidate.StartAgent
            );
        }

        return new($"{leader} to {candidate?.Name ?? "any member"}", TimeSpan.Zero);
    }

    private static ActiveFault ToggleFailsafe(FaultContext context)
    {
        context.Cluster.Config.ToggleFailsafe();
        context.RecordHit("failsafe mode switched");
        return new(context.Cluster.Config.IsFailsafe ? "on" : "off", TimeSpan.Zero);
    }

    private static ActiveFault? Failover(FaultContext context)
    {
        var leader = context.Cluster.LeaderNode;
        if (context.PickOtherNode(leader ?? context.Cluster.Nodes[0]) is not { } candidate)
        {
            return null;
        }

        // Half of the requests allow the loss. A random choice would change the rest of the history.
        context.Cluster.Operator.Failover(candidate, allowDataLoss: context.Cluster.World.Time.Now.Seconds % 2 == 0);
        context.RecordHit("manual failover");
        return new($"to {candidate}", TimeSpan.Zero);
    }

    private static ActiveFault? ScheduleSwitchover(FaultContext context)
    {
        if (context.Cluster.LeaderNode is not { Agent: { } agent } leader)
        {
            return null;
        }

        var candidate = context.Random.NextBool(0.7) ? context.PickOtherNode(leader) : null;
        var delay = context.Random.Seconds(0, 20);
        context.Cluster.Operator.SendRequest(
            leader,
            new OperatorRequest.Switchover(new(leader.Name), new(candidate?.Name ?? ""), agent.UtcNow + delay),
            delay
        );
        context.RecordHit("switchover scheduled");
        return new($"{leader} to {candidate?.Name ?? "any member"} in {delay.TotalSeconds:0.0} s", delay);
    }

    /// <summary>
    /// Cancels a scheduled switchover just before it is due, when the leader may already have begun the switchover.
    /// </summary>
    private static ActiveFault? CancelScheduledSwitchover(FaultContext context)
    {
        if (ScheduleSwitchover(context) is not { } scheduled)
        {
            return null;
        }

        var delay = scheduled.Duration - context.Random.Milliseconds(0, 500);
        context.RecordHit("scheduled switchover canceled");
        return new(
            scheduled.Target,
            delay > TimeSpan.Zero ? delay : TimeSpan.Zero,
            context.Cluster.Operator.CancelScheduledSwitchover
        );
    }

    private static ActiveFault? Reload(FaultContext context)
    {
        var node = context.PickNode();
        if (node.Agent is null)
        {
            return null;
        }

        context.Cluster.Operator.SendRequest(node, new OperatorRequest.Reload());
        context.RecordHit("reload requested");
        return new($"{node}", TimeSpan.Zero);
    }

    private static ActiveFault? Restart(FaultContext context)
    {
        var node = context.PickNode();
        if (node.Agent is null)
        {
            return null;
        }

        context.Cluster.Operator.SendRequest(
            node,
            new OperatorRequest.Restart(
                PickRestartFilter(context),
                context.Random.NextBool(0.3) ? context.Random.Seconds(1, 30) : null
            )
        );
        context.RecordHit("restart requested");
        return new($"{node}", TimeSpan.Zero);
    }

    private static ActiveFault? ScheduleRestart(FaultContext context)
    {
        var node = context.PickNode();
        if (node.Agent is not { } agent)
        {
            return null;
        }

        var delay = context.Random.Seconds(0, 20);
        context.Cluster.Operator.SendRequest(
            node,
            new OperatorRequest.ScheduleRestart(new(agent.UtcNow + delay, PickRestartFilter(context), null, "{}")),
            delay
        );
        context.RecordHit("restart scheduled");
        return context.Random.NextBool(0.2)
            ? new($"{node}, canceled", delay / 2, () =>
                context.Cluster.Operator.SendRequest(node, new OperatorRequest.CancelRestart())
            )
            : new($"{node} in {delay.TotalSeconds:0.0} s", delay);
    }

    /// <summary>
    /// Restricts one restart in four to a role. The node's role may change before the restart is due.
    /// </summary>
    private static RestartFilter PickRestartFilter(FaultContext context) =>
        context.Random.NextBool(0.25)
            ? new(
                context.Random.Pick<PostgresRole?>([PostgresRole.Primary, PostgresRole.Replica]),
                0,
                RequiresPendingRestart: false
            )
            : default;

    private static ActiveFault? Reinitialize(FaultContext context)
    {
        var node =
            context.Cluster.LeaderNode is { } leader && context.Random.NextBool(0.9)
                ? context.PickOtherNode(leader)
                : context.Random.Pick(context.Cluster.Nodes);
        if (node?.Agent is null)
        {
            return null;
        }

        context.Cluster.Operator.SendRequest(
            node,
            new OperatorRequest.Reinitialize(
                Force: context.Random.NextBool(0.3),
                FromLeader: context.Random.NextBool(0.3)
            )
        );
        context.RecordHit("reinitialize requested");
        return new($"{node}", TimeSpan.Zero);
    }

    private static ActiveFault Pause(FaultContext context)
    {
        context.Cluster.Config.PutConfig(pause: true);
        context.RecordHit("pause and resume");
        return new("", context.Random.Seconds(5, 60), () => context.Cluster.Config.PutConfig(pause: false));
    }

    /// <summary>Stops a server during a pause, and starts it just before the pause ends.</summary>
    private static ActiveFault RestartDuringPause(FaultContext context)
    {
        var node = context.PickNode();
        var stopAfter = context.Random.Seconds(1, 3);
        var startAfter = stopAfter + context.Random.Seconds(1, 4);
        var wasStopped = false;
        context.Cluster.Config.PutConfig(pause: true);
        context.World.Time.After(stopAfter, () =>
        {
            wasStopped = IsInMaintenance() && node.Server.HasProcesses;
            if (wasStopped)
            {
                node.Server.StopManually(StopMode.Fast);
            }
        });
        context.World.Time.After(startAfter, () =>
        {
            var isIdle = !node.Server.HasProcesses && node.Server.Tool is null;
            if (wasStopped && isIdle && IsInMaintenance() && node.Server.Directory.Branch is not null)
            {
                node.Server.StartManually();
                context.RecordHit(ManualRestart);
            }
        });
        return new($"{node}", startAfter + context.Random.Seconds(0, 2), () =>
            context.Cluster.Config.PutConfig(pause: false)
        );

        // The operator proceeds only if the pause has taken effect, as after "pause --wait".
        bool IsInMaintenance() =>
            context.Cluster.Config.IsPausedInDcs && node.Agent?.StatusCache.Latest?.IsPaused == true;
    }

    private static ActiveFault? DeleteLeaderKey(FaultContext context)
    {
        if (context.Cluster.Leader is null)
        {
            return null;
        }

        context.Etcd.Faults.Delete(SimCluster.Prefix + "leader");
        context.RecordHit("leader key deleted manually");
        return new("", TimeSpan.Zero);
    }

    private static ActiveFault PutLeaderKey(FaultContext context)
    {
        var name = context.Random.Pick(context.Cluster.Nodes).Name;
        context.Etcd.Faults.Put(SimCluster.Prefix + "leader", name);
        context.RecordHit("leader key put manually");
        return new($"{name}, without a lease", context.Random.Seconds(5, 30), () =>
        {
            // The operator does not wait for the members to delete the key.
            if (context.Etcd.GetLeaderLeaseId(SimCluster.Prefix) == 0)
            {
                context.Etcd.Faults.Delete(SimCluster.Prefix + "leader");
            }
        });
    }

    private static ActiveFault ChangeSynchronousMode(FaultContext context)
    {
        var mode = context.Random.Pick(["on", "quorum", "quorum", "on", "off"]);
        var settings = (mode, context.Random.NextBool(0.3), context.Random.Pick([1, 2]));
        context.Cluster.Config.ChangeSynchronousMode(settings);
        context.RecordHit("synchronous mode changed");
        return new($"{settings}", TimeSpan.Zero);
    }

    /// <summary>Selects the fast failover profile. A later change of the configuration removes it.</summary>
    public static ActiveFault SelectFastProfile(FaultContext context)
    {
        context.Cluster.Config.SelectFastProfile();
        context.RecordHit("fast profile selected");
        return new("", TimeSpan.Zero);
    }

    private static ActiveFault ChangeConfig(FaultContext context)
    {
        context.Cluster.Config.ChangeTiming(
            context.Random.Pick<(int, int, int)>([(30, 10, 10), (20, 5, 5), (40, 10, 10)])
        );
        context.RecordHit("configuration changed");
        return new($"ttl {context.Cluster.Config.Timing.Ttl}", TimeSpan.Zero);
    }
}
