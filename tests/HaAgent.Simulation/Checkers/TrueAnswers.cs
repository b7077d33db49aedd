using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that the DCS client never reports a write as refused if the write took effect. The agent would then assume
/// that it had lost a race that the other members see it as having won. Reporting an unknown outcome is always allowed.
/// </summary>
internal sealed class TrueAnswers(SimCluster cluster)
{
    public void Refused(SimNode node, string key, bool deletes, Errand errand)
    {
        cluster.World.Count("refused writes checked");
        if (errand.Revision == 0 || cluster.Etcd.WasRolledBack)
        {
            return; // Revisions restart after a rollback, so they cannot be compared.
        }

        var now = cluster.Etcd.Find(SimCluster.Prefix + key);
        if (deletes ? now is null : now?.ModRevision == errand.Revision)
        {
            cluster.Violations.Add(
                "answers",
                $"the write of {key} by {node} was reported as refused, but took effect at revision {errand.Revision}"
            );
        }
    }
}
