using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Faults;

/// <summary>Faults that freeze, kill or restart agents, lease guards and whole hosts.</summary>
internal static class ProcessFaults
{
    public static readonly ImmutableArray<FaultKind> All =
    [
        new("agent killed", 6, KillAgent),
        new("agent frozen", 8, FreezeAgent),
        new("agent frozen at an await", 10, FreezeAtAwait),
        new("agent frozen before a promotion", 7, FreezeOnTheWay),
        new("agent frozen until its guard's deadline", 5, FreezeUpToTheDeadline),
        new("agent killed at an await", 7, KillAtAwait),
        new("guard killed", 6, KillGuard),
        new("guard cannot be restarted", 7, LoseGuard),
        new("guard frozen", 6, FreezeGuard),
        new("guard killed, then agent", 5, GuardThenAgent),
        new("agent frozen, then guard killed", 5, AgentThenGuard),
        new("host frozen", 8, FreezeHost),
        new("host lost", 5, LoseHost),
        new("agents restarted one by one", 4, RollingRestart),
        new("agent shut down", 7, EndAgent),
        new("wall clock jumps", 4, JumpWallClock),
    ];

    private static FaultInAction KillAgent(FaultScene s)
    {
        var node = s.SomeNode();
        var leads = s.IsLeader(node);
        var stays = s.Chance.Happens(0.5);
        node.KillAgent(stays);
        if (leads)
        {
            s.Matters("agent killed");
        }

        return new(
            $"{node}{(stays ? ", not restarted" : "")}",
            stays ? s.BeyondLease() : TimeSpan.Zero,
            node.StartAgent
        );
    }

    private static FaultInAction? FreezeAgent(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Agent is not { } agent)
        {
            return null;
        }

        var leads = s.IsLeader(node);
        var lasts = s.BeyondLease();
        agent.Process.Freeze();
        if (leads && lasts.TotalSeconds >= s.Cluster.Plan.Ttl)
        {
            s.Matters("agent frozen");
        }

        return new($"{node}", lasts, agent.Process.Thaw);
    }

    /// <summary>
    /// Freezes the next agent that is about to promote or to start a primary, until after its write authority has
    /// expired.
    /// </summary>
    private static FaultInAction FreezeOnTheWay(FaultScene s)
    {
        var (delay, lasts) = (
            s.Chance.Milliseconds(0, 5),
            TimeSpan.FromSeconds(s.Cluster.Plan.Ttl) + s.Chance.Seconds(0, 10)
        );
        s.Cluster.Turned += OnTurned;
        return new($"within {delay.TotalMilliseconds:0.0} ms of its decision", s.Chance.Seconds(30, 80), () =>
            s.Cluster.Turned -= OnTurned
        );

        void OnTurned(SimNode node, NodeStatus status)
        {
            if (
                status.Decision.Reason.Id
                    is not (ReasonId.PromoteWonTheLease or ReasonId.CrashRestart or ReasonId.HandOverNobody)
                || node.Agent is not { } agent
            )
            {
                return;
            }

            s.Cluster.Turned -= OnTurned;
            s.World.Time.After(delay, agent.Process.Freeze);
            s.World.Time.After(delay + lasts, agent.Process.Thaw);
            s.Matters("agent frozen before a promotion");
        }
    }

    /// <summary>Freezes the leader's agent so that it resumes at about the time when its guard fires.</summary>
    private static FaultInAction? FreezeUpToTheDeadline(FaultScene s)
    {
        if (s.Cluster.LeaderNode is not { Agent: { } agent, Guard: { Deadline: { } deadline } } node)
        {
            return null;
        }

        var left = node.Host.ToRun(TimeSpan.FromTicks(deadline - node.Host.Boottime));
        agent.Process.Freeze();
        s.Matters("agent frozen until its guard's deadline");
        return new($"{node}", left + s.Chance.Milliseconds(-40, 60), agent.Process.Thaw);
    }

    /// <summary>
    /// Freezes an agent after a random number of event loop steps. Across many histories, this covers every point
    /// between a decision and its effect.
    /// </summary>
    private static FaultInAction? FreezeAtAwait(FaultScene s) => AtAwait(s, node =>
        {
            if (node.Agent is not { } agent)
            {
                return; // The agent exited in that step.
            }

            var lasts = s.BeyondLease();
            agent.Process.Freeze();
            s.World.Time.After(lasts, agent.Process.Thaw);
            if (s.IsLeader(node) && lasts.TotalSeconds >= s.Cluster.Plan.Ttl)
            {
                s.Matters("agent frozen at an await");
            }
        });

    private static FaultInAction? KillAtAwait(FaultScene s) => AtAwait(s, node =>
        {
            if (s.IsLeader(node))
            {
                s.Matters("agent killed at an await");
            }

            node.KillAgent(stay: false);
        });

    private static FaultInAction? AtAwait(FaultScene s, Action<SimNode> strike)
    {
        var target = s.SomeNode();
        if (target.Agent is null)
        {
            return null;
        }

        var steps = s.Chance.Below(60);
        void OnStep(SimNode node)
        {
            if (node == target && steps-- == 0)
            {
                s.Cluster.Stepped -= OnStep;
                strike(node);
            }
        }

        s.Cluster.Stepped += OnStep;
        return new($"{target}, after {steps} steps", TimeSpan.FromSeconds(s.Cluster.Plan.Ttl + 10), () =>
            s.Cluster.Stepped -= OnStep
        );
    }

    private static FaultInAction? KillGuard(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Guard.Process is not { } guard)
        {
            return null;
        }

        guard.Kill();
        if (s.IsLeader(node))
        {
            s.Matters("guard killed");
        }

        return new($"{node}", TimeSpan.Zero);
    }

    /// <summary>
    /// Kills the leader's guard and prevents its restart. A primary must not run long without a guard.
    /// </summary>
    private static FaultInAction? LoseGuard(FaultScene s)
    {
        if (s.Cluster.LeaderNode is not { Guard: { Process: not null } guard } node)
        {
            return null;
        }

        var lasts = s.Chance.Seconds(15, 50);
        guard.LoseForGood();
        if (lasts > HaAgent.Core.Node.NodeFacts.GuardPatience)
        {
            s.Matters("guard cannot be restarted");
        }

        return new($"{node}", lasts, () => guard.CannotStart = false);
    }

    private static FaultInAction? FreezeGuard(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Guard.Process is not { } guard)
        {
            return null;
        }

        guard.Freeze();
        if (s.IsLeader(node))
        {
            s.Matters("guard frozen");
        }

        return new($"{node}", s.Chance.Seconds(1, 20), guard.Thaw);
    }

    /// <summary>Kills the guard, and then kills the agent at about the time when it has replaced the guard.</summary>
    private static FaultInAction? GuardThenAgent(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Guard.Process is not { } guard || node.Agent is null)
        {
            return null;
        }

        guard.Kill();
        var leads = s.IsLeader(node);
        s.World.Time.After(s.Chance.Seconds(0.2, 2), () =>
        {
            node.KillAgent(stay: true);
            if (leads)
            {
                s.Matters("guard killed, then agent");
            }
        });
        return new($"{node}", s.BeyondLease() + TimeSpan.FromSeconds(2), node.StartAgent);
    }

    /// <summary>
    /// A frozen agent cannot replace its guard. systemd's watchdog then kills the agent and starts a new one.
    /// </summary>
    private static FaultInAction? AgentThenGuard(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Guard.Process is not { } guard || node.Agent is not { } agent)
        {
            return null;
        }

        // The new agent starts before the lease expires.
        var leads = s.IsLeader(node);
        agent.Process.Freeze();
        var left = node.Guard.Deadline is { } deadline
            ? TimeSpan.FromTicks(deadline - node.Host.Boottime)
            : TimeSpan.FromSeconds(1);
        var span = left > TimeSpan.FromSeconds(3) ? left - TimeSpan.FromSeconds(2) : TimeSpan.FromMilliseconds(100);
        s.World.Time.After(s.Chance.Between(TimeSpan.Zero, span / 2), guard.Kill);
        if (leads)
        {
            s.Matters("agent frozen, then guard killed");
        }

        return new($"{node}", s.Chance.Between(span / 2, span), () => node.KillAgent(stay: false));
    }

    private static FaultInAction? FreezeHost(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.IsDown)
        {
            return null;
        }

        var lasts = s.BeyondLease();
        if (s.IsLeader(node) && lasts.TotalSeconds >= s.Cluster.Plan.Ttl)
        {
            s.Matters("host frozen");
        }

        node.Host.Freeze();
        return new($"{node}", lasts, node.Host.Thaw);
    }

    private static FaultInAction? LoseHost(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.IsDown)
        {
            return null;
        }

        if (s.IsLeader(node))
        {
            s.Matters("host lost");
        }

        s.Cluster.PowerOff(node);
        return new($"{node}", s.Chance.Seconds(5, 60), () => s.Cluster.PowerOn(node));
    }

    private static FaultInAction RollingRestart(FaultScene s)
    {
        var at = TimeSpan.Zero;
        foreach (var node in s.Cluster.Nodes)
        {
            s.World.Time.After(at, () => node.KillAgent(stay: false));
            at += s.Chance.Seconds(0.5, 5);
        }

        s.Matters("agents restarted one by one");
        return new("all", at);
    }

    private static FaultInAction? EndAgent(FaultScene s)
    {
        var node = s.SomeNode();
        if (node.Agent is not { } agent)
        {
            return null;
        }

        agent.RequestShutdown();
        if (s.IsLeader(node))
        {
            s.Matters("agent shut down");
        }

        return new($"{node}", TimeSpan.Zero);
    }

    private static FaultInAction JumpWallClock(FaultScene s)
    {
        var node = s.SomeNode();
        node.Host.WallOffset += s.Chance.Seconds(-7200, 7200);
        s.Matters("wall clock jumps");
        return new($"{node} to {node.Host.WallOffset.TotalSeconds:0} s", TimeSpan.Zero);
    }
}
