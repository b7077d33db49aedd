using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Loop;

/// <summary>
/// Writes the log lines that Patroni writes in addition to its per-cycle status, with the same text and on the same
/// occasions, because monitoring tools match them.
/// </summary>
internal sealed class KnownLines(ILogger logger)
{
    private bool _isSilent;
    private DateTimeOffset? _awaited;
    private (ReasonId Why, NodeName Peer) _yieldedTo;

    public void Write(NodeView v, Decision decision)
    {
        if (v.StoreIsSilent() && !_isSilent && v.State.Store.HasJoined)
        {
            LoopLog.StoreNotReached(logger);
        }

        _isSilent = v.StoreIsSilent();
        _yieldedTo = v.Unlocked() ? _yieldedTo : default;
        switch (decision)
        {
            case Decision.StartJob { Job: JobSpec.StopForHandOver { ForShutdown: false } }:
                LoopLog.Demoting(logger, "graceful");
                break;
            case Decision.Fence fence:
                LoopLog.Demoting(logger, Kind(fence.Reason.Id));
                break;
            case Decision.ClearFailover:
                LoopLog.ClearingRequest(logger);
                break;
            case Decision.Wait { Reason.Id: ReasonId.RequestAwaitsSchedule }
                when v.Cluster?.Failover.ScheduledAt is { } at && at != _awaited:
                _awaited = at;
                LoopLog.AwaitingSwitchover(logger, IsoTime.Text(at), (int)(at - v.Utc).TotalSeconds);
                break;
            case Decision.Wait { Reason: var reason } when (reason.Id, reason.Facts.Node) != _yieldedTo:
                YieldTo(v, reason);
                break;
        }
    }

    /// <summary>Logs that this node yields to another candidate, once per election and candidate.</summary>
    private void YieldTo(NodeView v, Reason reason)
    {
        var (peer, mine, theirs) = (reason.Facts.Node, reason.Facts.Mine, reason.Facts.Theirs);
        if (reason.Id == ReasonId.AnotherIsAhead && theirs > mine)
        {
            LoopLog.PeerIsAhead(logger, peer);
        }
        else if (
            reason.Id == ReasonId.AnotherHasPriority
            && Candidates.Of(v, peer)?.Answer is PeerAnswer.Answered answer
        )
        {
            LoopLog.PeerHasPriority(logger, peer, answer.Tags.FailoverPriority, v.Settings.Tags.FailoverPriority);
        }
        else
        {
            return;
        }

        _yieldedTo = (reason.Id, peer);
    }

    private static string Kind(ReasonId fenced) =>
        fenced switch
        {
            ReasonId.AnotherLeads or ReasonId.LeaderKeyGone => "immediate-nolock",
            ReasonId.AuthorityRanOut or ReasonId.AuthorityNearlyRanOut or ReasonId.AdoptionNotConfirmed => "offline",
            _ => "immediate",
        };
}
