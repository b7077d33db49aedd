using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Reproduces the lines that Patroni logs besides its per-cycle status. Monitoring tools match these lines, so each
/// line has Patroni's text and is logged in the same situations as in Patroni.
/// </summary>
internal sealed class PatroniLogLines(ILogger logger)
{
    private bool _wasDcsUnavailable;
    private DateTimeOffset? _loggedSchedule;
    private (ReasonId Reason, NodeName Peer) _yieldedTo;

    public void Write(NodeView view, Decision decision)
    {
        if (view.IsDcsUnavailable() && !_wasDcsUnavailable && view.State.Dcs.HasJoined)
        {
            LoopLog.DcsUnavailable(logger);
        }

        _wasDcsUnavailable = view.IsDcsUnavailable();
        _yieldedTo = view.IsLeaderless() ? _yieldedTo : default;
        switch (decision)
        {
            case Decision.StartJob { Job: JobSpec.StopForHandover { ForShutdown: false } }:
                LoopLog.Demoting(logger, "graceful");
                break;
            case Decision.Fence { Reason.Id: not ReasonId.RestartingHungServer } fence:
                LoopLog.Demoting(logger, GetDemotionMode(fence.Reason.Id));
                break;
            case Decision.ClearFailoverRequest:
                LoopLog.ClearingRequest(logger);
                break;
            case Decision.Wait { Reason.Id: ReasonId.RequestAwaitsSchedule }
                when view.Cluster?.Failover.ScheduledAt is { } at && at != _loggedSchedule:
                _loggedSchedule = at;
                LoopLog.AwaitingSwitchover(logger, IsoTime.Format(at), (int)(at - view.Utc).TotalSeconds);
                break;
            case Decision.Wait { Reason: var reason } when (reason.Id, reason.Facts.Node) != _yieldedTo:
                LogYield(view, reason);
                break;
        }
    }

    /// <summary>
    /// If the reason is that another candidate has more WAL or a higher priority, logs that this node yields. The line
    /// is not repeated while the reason and the candidate stay the same.
    /// </summary>
    private void LogYield(NodeView view, Reason reason)
    {
        var peer = reason.Facts.Node;
        var localLsn = reason.Facts.LocalLsn;
        var peerLsn = reason.Facts.OtherLsn;
        if (reason.Id == ReasonId.PeerIsAhead && peerLsn > localLsn)
        {
            LoopLog.PeerIsAhead(logger, peer);
        }
        else if (
            reason.Id == ReasonId.PeerHasHigherPriority
            && Candidates.GetReading(view, peer)?.Response is PeerResponse.Answered response
        )
        {
            LoopLog.PeerHasPriority(logger, peer, response.Tags.FailoverPriority, view.Settings.Tags.FailoverPriority);
        }
        else
        {
            return;
        }

        _yieldedTo = (reason.Id, peer);
    }

    /// <summary>Returns Patroni's name for the kind of demotion that corresponds to the reason for fencing.</summary>
    private static string GetDemotionMode(ReasonId reason) =>
        reason switch
        {
            ReasonId.LockHeldByOtherMember or ReasonId.LeaderKeyMissing => "immediate-nolock",
            ReasonId.WriteAuthorityExpired or ReasonId.LeaseAboutToExpire or ReasonId.LockNotConfirmed => "offline",
            _ => "immediate",
        };
}
