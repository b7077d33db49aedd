using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Loop;

/// <summary>
/// Applies changed timing settings to the write authority, the lease guard and the DCS client in a safe order, and logs
/// whether short timing is in use.
/// </summary>
internal sealed class TimesInForce(AgentParts parts, LiveNode node, ILogger logger)
{
    private (Timing? Short, NodeName? Because) _told;

    /// <summary>Applies any change. Called before each decision.</summary>
    /// <returns>The view, updated with the new deadlines.</returns>
    public NodeView Follow(NodeView v)
    {
        Tell(v);
        var timing = v.Settings.Timing;
        if (
            timing == v.State.Leadership.StoreTiming
            || (timing.Ttl < v.State.Leadership.StoreTiming?.Ttl && MustWait(v))
        )
        {
            return v;
        }

        // Once the DCS client has a shorter ttl, it may move the leader key to a shorter lease, and the response may be
        // lost. So shorten the write authority and the guard's deadline first, and configure the client last.
        var told = new TimingTold(timing, v.At);
        var retimed = v with { State = v.State.After(told) };
        if (GuardOrders.For(retimed) is GuardOrder.Arm arm && !arm.GiveTo(parts.Guard))
        {
            return v; // the guard has fired; the next iteration handles that
        }

        node.Apply(told);
        parts.Dcs.Configure(timing.Ttl, timing.LoopWait, timing.RetryTimeout);
        return retimed;
    }

    /// <summary>Logs why short timing is or is not in use, whenever the reason changes.</summary>
    private void Tell(NodeView v)
    {
        var times = v.State.Store.ShortTimes;
        if (v.Settings.Short is not { } asked)
        {
            _told = default;
            return;
        }

        if (!times.InForce && times.Hindrance.IsNobody && (v.Cluster is null || v.Unlocked()))
        {
            return; // the reason is not known yet
        }

        var waitingFor = times.Hindrance.IsNobody ? v.LeaderName() : times.Hindrance;
        NodeName? because = times.InForce ? null : waitingFor;
        if (_told == (asked, because))
        {
            return;
        }

        _told = (asked, because);
        switch (because)
        {
            case null:
                LoopLog.ShortTimesInForce(logger, asked);
                break;
            case { } member when member == times.Hindrance:
                LoopLog.ShortTimesHindered(logger, asked, member, v.Settings.Timing);
                break;
            case { } leader when leader == v.Self:
                LoopLog.ShortTimesAwaited(
                    logger,
                    asked,
                    (ShortTimes.SoundForTtls * v.Settings.Ttl).TotalSeconds,
                    v.Settings.Timing
                );
                break;
            case { } leader:
                LoopLog.ShortTimesNotLed(logger, asked, leader, v.Settings.Timing);
                break;
        }
    }

    /// <summary>
    /// Whether fencing or a job is using a deadline from the longer lease. The key must stay on that lease until it
    /// ends.
    /// </summary>
    private static bool MustWait(NodeView v) =>
        v.State.Server.IsBeingFenced || v.Job is { Spec: JobSpec.StartPrimary or JobSpec.Promote };
}
