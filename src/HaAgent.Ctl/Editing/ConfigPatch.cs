using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Ctl.Events;
using HaAgent.Ctl.Execution;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Editing;

/// <summary>Writes a JSON merge patch directly to the DCS, with the checks of <c>edit-config</c>.</summary>
internal static class ConfigPatch
{
    /// <summary>Writes the configuration unless it has changed since <paramref name="cluster"/> was read.</summary>
    /// <returns>An error message, or null on success.</returns>
    public static async Task<ErrorMessage?> WriteAsync(CtlContext context, ClusterState cluster, JsonObject patch)
    {
        var stored = cluster.Config;
        if (stored is null || DynamicDocument.Parse(stored.Json) is not { } before)
        {
            return "the config key is missing or unreadable";
        }

        var after = before.DeepClone().AsObject();
        MergePatch.Apply(after, patch);
        await ChangeValidator.ValidateAsync(context, cluster, before, after);
        await ChangeAnnouncement.SendAsync(context, cluster, RequestSubjects.ForConfig(after));

        var json = JsonText.Compact(after);
        return await context.Dcs.WriteAsync(DcsRecord.Config, json, stored.Version) switch
        {
            WriteOutcome.Written => null,
            WriteOutcome.Conflict => "the configuration was changed concurrently. Try again.",
            WriteOutcome.Denied => ConfigDocument.DescribeDenial(json, context.Dcs.LastFailure),
            WriteOutcome.Unknown => "the DCS did not confirm the change. Run show-config to check the result.",
            _ => throw new UnreachableException(),
        };
    }
}
