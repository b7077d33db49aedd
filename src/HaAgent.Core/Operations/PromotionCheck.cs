using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Operations;

/// <summary><c>POST /check-promotion</c>: would the promotion of this standby cluster lose commits?</summary>
internal static class PromotionCheck
{
    public static Verdict Judge(NodeView view)
    {
        if (!view.LeadsStandbyCluster() || !view.IsReplica())
        {
            return new Verdict.Refused(503, $"{view.Self} is not a running standby leader");
        }

        // While the source is down, timeline comparisons repeat and each runs into its timeout.
        if (view.Job is { CancelRequested: false, Spec: JobSpec.Compare })
        {
            return new Verdict.CancelJobFirst();
        }

        return Requests.WhyBusy(view) ?? new Verdict.Admitted();
    }

    /// <summary>The HTTP status and text for the result of the job.</summary>
    public static (int Code, string Text) Answer(JobResult result) =>
        result switch
        {
            JobResult.Done => (200, "all commits of the source have been received"),
            JobResult.Failed failed => (412, failed.Detail),
            _ => (503, "the check was cancelled"),
        };
}
