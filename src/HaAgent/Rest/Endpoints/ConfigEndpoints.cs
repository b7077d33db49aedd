using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Http;

namespace HaAgent.Rest.Endpoints;

/// <summary>
/// Handles <c>PATCH /config</c> and <c>PUT /config</c>. Both write the dynamic configuration directly to the DCS, and
/// the HA loop sees the change through its DCS watch.
/// </summary>
internal sealed class ConfigEndpoints(IDcs dcs, TimeProvider clock, StatusEndpoints status, ConfigValidator validator)
{
    public ConfigValidator Validator => validator;

    /// <summary>
    /// Merges the patch into the stored document. Writes only if something changed, using compare-and-set.
    /// </summary>
    public async ValueTask<HttpReply> PatchAsync(
        JsonElement body,
        ConfigAccess access,
        Action<JsonObject> beforeWrite,
        CancellationToken cancellationToken
    )
    {
        var deadline = Instant.Now(clock) + status.RetryTimeout;
        var reading = await dcs.ReadFreshAsync(deadline, cancellationToken);
        if (reading is not DcsReading.Available { Cluster: var cluster })
        {
            return status.DcsUnavailableResponse();
        }

        if (cluster.Config is not { } stored || DynamicDocument.Parse(stored.Json) is not { } merged)
        {
            return HttpReply.ErrorPage(503);
        }

        var hadOnlyPause = merged.All(setting => setting.Key == "pause");
        var patch = DynamicDocument.Parse(body) ?? [];
        var isChanged = MergePatch.Apply(merged, patch);
        if (access.AuthorizeChange(DynamicDocument.Parse(stored.Json), merged) is { } denied)
        {
            return denied;
        }

        if (validator.Validate(merged, DynamicDocument.Parse(stored.Json)) is { } rejection)
        {
            return rejection;
        }

        if (isChanged)
        {
            if (merged.Count == 0 && !hadOnlyPause)
            {
                // The members would mistake an empty document for data loss in the DCS, and restore the old settings
                // (unless pause was the only one). Keep the document non-empty with a setting that has no effect.
                merged["pause"] = false;
            }

            beforeWrite(merged);
            var outcome = await dcs.WriteAsync(
                DcsRecord.Config,
                JsonText.Compact(merged),
                stored.Version,
                deadline,
                cancellationToken
            );
            if (outcome == WriteOutcome.Conflict)
            {
                return HttpReply.ErrorPage(409);
            }

            if (outcome != WriteOutcome.Written)
            {
                return UnknownOutcomeResponse();
            }
        }

        return access.CreateResponse(merged);
    }

    /// <summary>
    /// Replaces the stored document. Uses compare-and-set only if the access check depends on the stored document.
    /// </summary>
    public async ValueTask<HttpReply> PutAsync(
        JsonElement body,
        ConfigAccess access,
        Action<JsonObject> beforeWrite,
        CancellationToken cancellationToken
    )
    {
        var deadline = Instant.Now(clock) + status.RetryTimeout;
        var reading = await dcs.ReadFreshAsync(deadline, cancellationToken);
        if (reading is not DcsReading.Available { Cluster: var cluster })
        {
            return status.DcsUnavailableResponse();
        }

        var stored = cluster.Config is { } config ? DynamicDocument.Parse(config.Json) : null;
        var proposed = DynamicDocument.Parse(body) ?? [];
        DcsVersion? expectedVersion = access.DependsOnStored(proposed)
            ? cluster.Config?.Version ?? cluster.ConfigVersion
            : null;
        if (access.AuthorizeChange(stored, proposed) is { } denied)
        {
            return denied;
        }

        if (validator.Validate(proposed, stored) is { } rejection)
        {
            return rejection;
        }

        if (stored is null || !JsonNode.DeepEquals(stored, proposed))
        {
            beforeWrite(proposed);
            var outcome = await dcs.WriteAsync(
                DcsRecord.Config,
                JsonText.Compact(proposed),
                expectedVersion,
                deadline,
                cancellationToken
            );
            if (outcome != WriteOutcome.Written)
            {
                return HttpReply.ErrorPage(502);
            }
        }

        return access.CreateResponse(proposed);
    }

    /// <summary>Returns the stored configuration, or 502 if it is not a JSON object.</summary>
    public static HttpReply CreateResponse(ConfigDocument config, ConfigAccess access) =>
        DynamicDocument.Parse(config.Json) is { } stored ? access.CreateResponse(stored) : HttpReply.ErrorPage(502);

    private static HttpReply UnknownOutcomeResponse() =>
        HttpReply.Text(503, "The DCS did not confirm the change. Check GET /config before you retry");
}
