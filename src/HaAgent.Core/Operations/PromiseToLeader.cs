using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Operations;

/// <summary>A leader without the store asks this node to lead nowhere for a while.</summary>
internal static class PromiseToLeader
{
    /// <summary>Only who has no right to lead, and nothing under way to get one, can promise it. The rules of renewal hold the question back meanwhile.</summary>
    public static Verdict Judge(NodeView v, NodeName asks)
    {
        if (!v.Settings.Failsafe)
        {
            return new Verdict.Refused(502, "failsafe mode is not enabled");
        }

        if (v.MayBeWritable() || v.State.Server.IsBeingFenced)
        {
            return new Verdict.Refused(500, "Running as a leader");
        }

        return v.HasKey()
            || v.State.Leadership.Authority is not NodeAuthority.None
            || v.State.Operation is { CreatesCluster: true }
            || v.Job is { Spec: JobSpec.Promote or JobSpec.StartPrimary or JobSpec.Bootstrap }
                ? new Verdict.Refused(503, "About to run as a leader")
            : v.LeaderIsAnother() && v.LeaderName() != asks
                ? new Verdict.Refused(503, $"{v.LeaderName()} holds the leader key")
            : new Verdict.Admitted();
    }
}
