using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>
/// Handles <c>PATCH /config</c> and <c>PUT /config</c>. They write directly to the DCS, and the HA loop sees the change
/// through its watch.
/// </summary>
internal sealed class ConfigEndpoints(IDcs dcs, TimeProvider clock, StatusEndpoints status, ConfigValidator validator)
{
    public ConfigValidator Validator => validator;

    /// <summary>
    /// Merges the patch into the stored document. Writes only if something changed, using compare-and-set.
    /// </summary>
    public async ValueTask<HttpReply> PatchAsync(JsonElement body, ConfigAccess access, CancellationToken stop)
    {
        var notAfter = Instant.Now(clock) + status.RetryTimeout;
        var reading = await dcs.ReadFreshAsync(notAfter, stop);
        if (reading is not DcsReading.Answered { Cluster: var cluster })
        {
            return status.StoreIsSilent();
        }

        if (cluster.Config is not { } stored || DynamicDocument.Parse(stored.Json) is not { } merged)
        {
            return HttpReply.ErrorPage(503);
        }

        var onlyPaused = merged.All(setting => setting.Key == "pause");
        var patch = DynamicDocument.Parse(body) ?? [];
        var isChanged = MergePatch.Apply(merged, patch);
        if (access.Admit(DynamicDocument.Parse(stored.Json), merged) is { } denied)
        {
            return denied;
        }

        if (validator.Reject(merged, patch) is { } rejection)
        {
            return rejection;
        }

        if (isChanged)
        {
            if (merged.Count == 0 && !onlyPaused)
            {
                // An empty document would look like data loss in the DCS, and the members would restore the old
                // settings.
                merged["pause"] = false;
            }

            var written = await dcs.WriteAsync(
                DcsRecord.Config,
                JsonText.Compact(merged),
                stored.Version,
                notAfter,
                stop
            );
            if (written == WriteOutcome.Refused)
            {
                return HttpReply.ErrorPage(409);
            }

            if (written != WriteOutcome.Written)
            {
                return OutcomeIsUnknown();
            }
        }

        return access.Show(merged);
    }

    /// <summary>Replaces the document. It uses compare-and-set only if the access check read the old one.</summary>
    public async ValueTask<HttpReply> PutAsync(JsonElement body, ConfigAccess access, CancellationToken stop)
    {
        var notAfter = Instant.Now(clock) + status.RetryTimeout;
        var reading = await dcs.ReadFreshAsync(notAfter, stop);
        if (reading is not DcsReading.Answered { Cluster: var cluster })
        {
            return status.StoreIsSilent();
        }

        var stored = cluster.Config is { } config ? DynamicDocument.Parse(config.Json) : null;
        var given = DynamicDocument.Parse(body) ?? [];
        DcsVersion? expected = access.DependsOnStored(given) ? cluster.Config?.Version ?? cluster.ConfigVersion : null;
        if (access.Admit(stored, given) is { } denied)
        {
            return denied;
        }

        if (validator.Reject(given, given) is { } rejection)
        {
            return rejection;
        }

        if (stored is null || !JsonNode.DeepEquals(stored, given))
        {
            var written = await dcs.WriteAsync(DcsRecord.Config, JsonText.Compact(given), expected, notAfter, stop);
            if (written != WriteOutcome.Written)
            {
                return HttpReply.ErrorPage(502);
            }
        }

        return access.Show(given);
    }

    /// <summary>Returns the stored configuration, or 502 if it is not a JSON object.</summary>
    public static HttpReply Show(ConfigDocument config, ConfigAccess access) =>
        DynamicDocument.Parse(config.Json) is { } stored ? access.Show(stored) : HttpReply.ErrorPage(502);

    private static HttpReply OutcomeIsUnknown() =>
        HttpReply.Text(503, "The DCS did not confirm the change: check GET /config before you retry");
}
