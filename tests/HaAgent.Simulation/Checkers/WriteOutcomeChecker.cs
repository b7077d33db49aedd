using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that the DCS client never reports a write as refused if the write took effect. Otherwise an agent could
/// believe that it had lost an election while the other members see it as the winner. Reporting an unknown outcome is
/// always allowed.
/// </summary>
internal sealed class WriteOutcomeChecker(SimCluster cluster, InvariantJudge judge)
{
    public void OnWriteRefused(SimNode node, string key, bool isDelete, TrackedDcsCall call)
    {
        cluster.World.Count("refused writes checked");
        if (call.Revision == 0)
        {
            return;
        }

        var current = cluster.Etcd.Find(SimCluster.Prefix + key);
        if (isDelete ? current is null : current?.ModRevision == call.Revision)
        {
            var message =
                $"the write of {key} by {node} was reported as refused, but took effect at revision {call.Revision}";
            judge.Report(new("write-outcome", Symptom.WrongWriteOutcome, node, message));
        }
    }
}
