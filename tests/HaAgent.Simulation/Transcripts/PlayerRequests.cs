using System.Text.RegularExpressions;
using Etcdserverpb;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Transcripts;

/// <summary>What operators ask of one agent, and what comes in the way of it.</summary>
internal sealed partial class Player
{
    private static readonly (string Pattern, Action<Player, GroupCollection> Act)[] RequestActs =
    [
        (@"an operator asks (\w+) to read its configuration again", (p, g) => p.Ask(g, new OperatorRequest.Reload())),
        (@"an operator asks for a restart of (\w+)", (p, g) => p.Ask(g, new OperatorRequest.Restart(default, null))),
        (@"an operator asks for a restart of (\w+) if a parameter waits for it", (p, g) =>
            p.Ask(g, new OperatorRequest.Restart(new(null, 0, Pending: true), null))
        ),
        (@"an operator schedules a restart of (\w+) in (\d+) s", (p, g) =>
            p.Ask(
                g,
                new OperatorRequest.ScheduleRestart(new(p.Agent(g).UtcNow + Seconds(g[2].Value), default, null, "{}"))
            )
        ),
        (@"an operator withdraws the scheduled restart of (\w+)", (p, g) =>
            p.Ask(g, new OperatorRequest.CancelRestart())
        ),
        (@"an operator asks for a new copy on (\w+)", (p, g) =>
            p.Ask(g, new OperatorRequest.Reinitialize(Force: false, FromLeader: false))
        ),
        (@"an operator insists on a new copy on (\w+)", (p, g) =>
            p.Ask(g, new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        // Any agent takes it: the leader finds it in the store, and has asked nobody yet.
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
        (@"the first agent that decides (\w+) is told to end", (p, g) =>
            p.Strike(null, g[1].Value, node => node.Agent?.RequestShutdown())
        ),
        (@"the next pre_promote script refuses", (p, _) => p.Cluster.Scripts.NextPromotionIsRefused = true),
        (@"the replies to (\w+)'s next (\d+) keepalives are lost", (p, g) =>
            p.LoseKeepalives(p.Node(g[1].Value), Number(g[2].Value))
        ),
    ];

    private void Ask(GroupCollection g, OperatorRequest request, TimeSpan takesEffectAfter = default) =>
        Cluster.Ask(Node(g[1].Value), request, takesEffectAfter);

    /// <summary>The lease lives on in the store, and its holder does not know.</summary>
    private void LoseKeepalives(SimNode node, int count)
    {
        for (var i = 0; i < count; i++)
        {
            Cluster.Etcd.Faults.LoseNextReply(node.Name, typeof(LeaseKeepAliveRequest));
        }
    }
}
