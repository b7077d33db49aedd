using HaAgent.Core.Cluster;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// Verifies before a promotion that the standby leader has received every commit of the source cluster.
/// </summary>
internal static class PromotionLossCheck
{
    /// <summary>Asks the standby leader to run the check.</summary>
    /// <exception cref="CtlException">Commits may be lost, or the check could not be completed.</exception>
    public static async Task RequireNoLossAsync(
        CtlContext context,
        IClusterStore dcs,
        Member leader,
        CancellationToken cancellationToken
    )
    {
        // This request can take long: the leader first fetches missing WAL, as long as it makes progress.
        var answer = await context.Api.SendAsync(
            HttpMethod.Post,
            leader,
            "check-promotion",
            body: null,
            MemberApi.Patiently,
            cancellationToken
        );
        if (answer is not ApiAnswer.Responded { Code: 200 })
        {
            throw Refusal(Explain(context, leader, answer));
        }

        var cluster = await dcs.ReadAsync(cancellationToken);
        if (cluster.LeaderName != leader.Name)
        {
            throw Refusal($"{leader.Name} lost the leader lock during the check.\nTry again.");
        }
    }

    private static string Explain(CtlContext context, Member leader, ApiAnswer answer) =>
        answer switch
        {
            ApiAnswer.Responded(412, var reason) =>
                $"{reason}.\nDemote the source cluster ({context.Program} demote-cluster) or shut it down cleanly, "
                    + "let its WAL arrive here, and try again.",
            ApiAnswer.Responded { Code: 501 } => $"the standby leader {leader.Name} cannot check for missing commits. "
                + "It runs Patroni or an older agent.\n"
                + "Switch over to a member that runs HaAgent, "
                + "or compare the WAL positions of both clusters yourself.",
            ApiAnswer.Responded(var code, var text) => CheckFailed(
                leader,
                FormattableString.Invariant($"status code={code}, ({text})")
            ),
            ApiAnswer.Unreachable(var reason) => CheckFailed(leader, reason),
            ApiAnswer.TimedOut silent => CheckFailed(leader, silent.Why),
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    private static string CheckFailed(Member leader, string reason) =>
        $"the check for missing commits failed on {leader.Name}: {reason}.\nTry again.";

    private static CtlException Refusal(string explanation) =>
        new(
            $"The cluster was not promoted: {explanation}\n"
                + "To promote it anyway and lose any commits that have not arrived, add --accept-data-loss."
        );
}
