using HaAgent.Core.Node;
using HaAgent.Core.State.Dcs;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>Logs how the leader lost the leader lock, and which member became the next leader.</summary>
internal sealed class LeaderChangeReporter(ILogger logger)
{
    private NodeName _leader = NodeName.None;
    private LeaderLoss? _loss;

    public void Report(NodeView view)
    {
        if (view.Cluster?.Leader is { Name: var leader })
        {
            ReportLeader(view.Self, leader);
        }
        else if (view.State.Dcs.Loss is { } loss && loss != _loss)
        {
            ReportLoss(view.Self, loss);
        }
    }

    private void ReportLoss(NodeName self, LeaderLoss loss)
    {
        (_leader, _loss) = (loss.Leader, loss);
        switch (loss.Cause)
        {
            case LockEndCause.Expired:
                LoopLog.LeaderLeaseExpired(logger, loss.Leader);
                break;
            case LockEndCause.Released when loss.Leader != self: // This node logs its own release as a decision.
                LoopLog.LeaderReleasedLock(logger, loss.Leader);
                break;
            case LockEndCause.Unknown:
                LoopLog.LeaderKeyDisappeared(logger, loss.Leader);
                break;
        }
    }

    private void ReportLeader(NodeName self, NodeName leader)
    {
        var (previous, loss) = (_leader, _loss);
        (_leader, _loss) = (leader, null);
        if (previous.IsNone || previous == leader)
        {
            return;
        }

        if (leader == self && loss is { Cause: not LockEndCause.Released })
        {
            LoopLog.FailingOver(logger, previous);
        }
        else
        {
            LoopLog.LeaderChanged(logger, previous, leader);
        }
    }
}
