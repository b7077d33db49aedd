using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Rest;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Members;

/// <summary>Polls the members of a cluster for the election forecast.</summary>
internal static class ClusterSurveyor
{
    public static Task<ClusterSurvey> SurveyAsync(
        CtlContext context,
        ClusterState cluster,
        CancellationToken cancellationToken
    )
    {
        var (config, api) = (ClusterConfig.From(cluster), context.Api);
        var settings = (config.Settings ?? HaSettings.Default) with { Pause = config.IsPaused };
        return ClusterSurvey.CollectAsync(
            cluster,
            settings,
            member => MemberSurvey.FetchAsync(api, member, cancellationToken),
            context.Clock
        );
    }
}
