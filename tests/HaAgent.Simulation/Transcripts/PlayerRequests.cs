using System.Text.RegularExpressions;
using Etcdserverpb;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Transcripts;

/// <summary>The <c>when</c> steps for operator requests and for the faults that interfere with them.</summary>
internal sealed partial class Player
{
    private static readonly (string Pattern, Action<Player, GroupCollection> Act)[] RequestActs =
    [
        (@"an operator asks (\w+) to reload its configuration", (p, g) => p.Ask(g, new OperatorRequest.Reload())),
        (@"an operator requests a restart of (\w+)", (p, g) => p.Ask(g, new OperatorRequest.Restart(default, null))),
        (@"an operator requests a restart of (\w+) if one is pending", (p, g) =>
            p.Ask(g, new OperatorRequest.Restart(new(null, 0, Pending: true), null))
        ),
        (@"an operator schedules a restart of (\w+) in (\d+) s", (p, g) =>
            p.Ask(
                g,
                new OperatorRequest.ScheduleRestart(new(p.Agent(g).UtcNow + Seconds(g[2].Value), default, null, "{}"))
            )
        ),
        (@"an operator cancels the scheduled restart of (\w+)", (p, g) =>
            p.Ask(g, new OperatorRequest.CancelRestart())
        ),
        (@"an operator requests a reinit of (\w+)", (p, g) =>
            p.Ask(g, new OperatorRequest.Reinitialize(Force: false, FromLeader: false))
        ),
        (@"an operator forces a reinit of (\w+)", (p, g) =>
            p.Ask(g, new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        // Any agent accepts the request. The leader then finds it in the DCS before it has polled the members.
        (@"an operator asks (\w+) for a switchover from (\w+) to (\w+)", (p, g) =>
            p.Ask(g, new OperatorRequest.Switchover(new(p.Node(g[2].Value).Name), new(p.Node(g[3].Value).Name)))
        ),
        (@"an operator schedules a switchover from (\w+) to (\w+) in (\d+) s", (p, g) =>
            p.Ask(
                g,
                new OperatorRequest.Switchover(
                    new(p.Node(g[1].Value).Name),
                    new(p.Node(g[2].Value).Name),
                    p.Agent(g).UtcNow + Seconds(g[3].Value)
                ),
                Seconds(g[3].Value)
            )
        ),
        (@"the first agent that decides (\w+) is shut down", (p, g) =>
            p.Strike(null, g[1].Value, node => node.Agent?.RequestShutdown())
        ),
        (@"the next pre_promote script fails", (p, _) => p.Cluster.Scripts.NextPromotionIsRefused = true),
        (@"the replies to (\w+)'s next (\d+) keepalives are lost", (p, g) =>
            p.LoseKeepalives(p.Node(g[1].Value), Number(g[2].Value))
        ),
    ];

    private void Ask(GroupCollection g, OperatorRequest request, TimeSpan takesEffectAfter = default) =>
        Cluster.Ask(Node(g[1].Value), request, takesEffectAfter);

    /// <summary>etcd still renews the lease, but its holder does not receive the confirmation.</summary>
    private void LoseKeepalives(SimNode node, int count)
    {
        for (var i = 0; i < count; i++)
        {
            Cluster.Etcd.Faults.LoseNextReply(node.Name, typeof(LeaseKeepAliveRequest));
        }
    }
}
