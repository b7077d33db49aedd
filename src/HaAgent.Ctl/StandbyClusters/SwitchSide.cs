using System.Text.Json.Nodes;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Editing;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.StandbyClusters;

/// <summary>A snapshot of one of the two clusters of a <see cref="ClusterSwitch"/>.</summary>
internal sealed record SwitchSide(CtlContext Context, ClusterSurvey Survey, JsonObject Config)
{
    public string Name => Survey.Scope;

    public ClusterState Cluster => Survey.Cluster;

    /// <summary>The configured source, which the members may not follow yet; null for a primary cluster.</summary>
    public StandbyCluster? Standby => StandbyCluster.Read(Config);

    public MemberReport Leader => Survey.GetReport(Cluster.LeaderName);

    public string? SwitchId => SiteSchema.SwitchId.ReadOrDefault(Config);

    public bool IsWritable => Leader.Answer is { InRecovery: false };

    /// <exception cref="CtlException">The DCS is unavailable, or the cluster has no configuration.</exception>
    public static async Task<SwitchSide> ReadAsync(CtlContext context)
    {
        var cluster = await context.Dcs.ReadAsync();
        var config = cluster.Config
            ?? throw new CtlException(
                $"The cluster {context.ClusterName} does not exist, or its configuration is unreadable."
            );
        return new(context, await MemberSurvey.CollectAsync(context, cluster), StoredConfig.Parse(config));
    }

    /// <summary>Asks the standby leader whether it has every commit of its source. The status is then 200.</summary>
    /// <param name="isSourceDemoted">Whether the caller has seen that the source has no primary.</param>
    public Task<MemberReply> CheckPromotionAsync(bool isSourceDemoted) =>
        Context.Api.SendAsync(
            HttpMethod.Post,
            Cluster.LeaderMember!,
            "check-promotion",
            new JsonObject { ["source_demoted"] = isSourceDemoted },
            CtlMemberClient.LongOperationTimeout
        );

    /// <summary>Writes the configuration unless it has changed since this snapshot. The patch may be empty.</summary>
    public async Task PatchAsync(JsonObject patch)
    {
        if (await ConfigPatch.WriteAsync(Context, Cluster, patch) is { } error)
        {
            throw new CtlException($"Failed to change the configuration of {Name}: {error}");
        }
    }
}
