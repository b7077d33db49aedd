using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Dynamic;
using HaAgent.Dcs.Contracts;
using HaAgent.Diagnostics.Events;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Postgres.Configuration.Preflight;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>
/// Reads, checks and changes the dynamic configuration. A change is written directly to the DCS, and the HA loop sees
/// it through its watch.
/// </summary>
internal sealed class ConfigEndpoints(
    IDcs dcs,
    IConfigValidator validator,
    IRequestJournal journal,
    RestClusterReader clusters,
    ILogger logger
) : IRestEndpoints
{
    private const string NoConfig = "The DCS has no valid dynamic configuration";
    private const string Unconfirmed = "The DCS did not confirm the change. Check GET /config before you retry";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes
            .MapGet("/config", GetAsync)
            .WithMetadata(AccessLevel.Public)
            .DescribeJson("The dynamic configuration, with its secrets only after a login", 429, 502, 503);
        var actions = routes.MapGroup("").WithMetadata(new EndpointInput("""{"ttl":30,"loop_wait":10}"""));
        actions.MapPatch("/config", PatchAsync).DescribeJson("Change settings; null removes one", 409);
        actions.MapPut("/config", PutAsync).DescribeJson("Replace the dynamic configuration", 502);
        var checks = actions.MapGroup("").WithMetadata(AccessLevel.AnyHost);
        checks.MapPost("/check-config", Check).Describe("Validate a whole or partial configuration", 200, 422);
        checks.MapPost("/check-hba", CheckHba).Describe("Find the logins that a pg_hba would lock out", 200, 422);
        checks.MapPost("/check-effect", CheckEffect).Describe("Find the changes that this member overrides", 200, 422);
    }

    /// <summary>Any client may read the document, but only one that may change it sees its secrets.</summary>
    private async Task<HttpReply> GetAsync(HttpRequest request)
    {
        var rules = AccessRules.For(request);
        var refusal = rules.RequiresCredentials
            ? await rules.AuthorizeAsync(request, clusters.GetRecentCluster(), isFailsafe: false)
            : null;
        if (refusal is { Code: not 401 } && request.Headers.Authorization.Count > 0)
        {
            RestLog.LoginRefused(logger, request.GetAddress(), refusal.Message);
        }

        if (refusal is { Code: 429 })
        {
            return refusal;
        }

        var access = rules.GetConfigAccess(isAuthorized: refusal is null);
        if (await clusters.GetOrReadClusterAsync() is not { } cluster)
        {
            return clusters.DcsUnavailableResponse();
        }

        return ParseStored(cluster) is { } stored ? access.CreateResponse(stored) : HttpReply.Text(502, NoConfig);
    }

    /// <summary>Merges the patch into the stored document, and writes a change with compare-and-set.</summary>
    private async Task<HttpReply> PatchAsync(HttpRequest request)
    {
        var (patch, access) = await ParseChangeAsync(request);
        var (cluster, _) = await clusters.ReadForUpdateAsync(request);
        if (cluster.Config is not { } config || ParseStored(cluster) is not { } merged)
        {
            return HttpReply.Text(503, NoConfig);
        }

        // The patch changes its target, so parse a second copy for the comparisons.
        var stored = ParseStored(cluster);
        var hadOnlyPause = merged.All(setting => setting.Key == "pause");
        var isChanged = MergePatch.Apply(merged, patch);
        if ((access.AuthorizeChange(stored, merged) ?? Validate(stored, merged)) is { } refusal)
        {
            return refusal;
        }

        if (merged.Count == 0 && !hadOnlyPause)
        {
            // The members would mistake an empty document for data loss in the DCS, and restore the old settings
            // (unless pause was the only one). Keep the document non-empty with a setting that has no effect.
            merged["pause"] = false;
        }

        var outcome = isChanged ? await WriteAsync(request, merged, config.Version) : WriteOutcome.Written;
        return outcome switch
        {
            WriteOutcome.Written => access.CreateResponse(merged),
            WriteOutcome.Conflict => HttpReply.Text(409, "The configuration was changed concurrently. Try again"),
            WriteOutcome.Unknown or WriteOutcome.Denied => HttpReply.Text(503, DescribeFailure(outcome, merged)),
            _ => throw new UnreachableException(),
        };
    }

    /// <summary>Replaces the stored document. Uses compare-and-set only if the access check depends on it.</summary>
    private async Task<HttpReply> PutAsync(HttpRequest request)
    {
        var (proposed, access) = await ParseChangeAsync(request);
        var (cluster, _) = await clusters.ReadForUpdateAsync(request);
        var stored = ParseStored(cluster);
        DcsVersion? version = access.DependsOnStored(proposed)
            ? cluster.Config?.Version ?? cluster.ConfigVersion
            : null;
        if ((access.AuthorizeChange(stored, proposed) ?? Validate(stored, proposed)) is { } refusal)
        {
            return refusal;
        }

        var outcome = JsonNode.DeepEquals(stored, proposed)
            ? WriteOutcome.Written
            : await WriteAsync(request, proposed, version);
        return outcome == WriteOutcome.Written
            ? access.CreateResponse(proposed)
            : HttpReply.Text(502, DescribeFailure(outcome, proposed));
    }

    /// <remarks>An invalid configuration gets 422, which distinguishes it from a malformed request.</remarks>
    private HttpReply Check(HttpRequest request)
    {
        var (document, access) = ParseRequest(request);
        if (access.DescribeForbiddenSettings(stored: null, document) is { } reason)
        {
            return HttpReply.Text(422, reason);
        }

        if (validator.Catalog is not { } catalog)
        {
            return HttpReply.Text(503, "This member has not read the parameter catalog of its server yet");
        }

        var invalid = CheckedConfig.Validate(document, catalog: catalog).Invalid;
        return invalid.IsEmpty
            ? HttpReply.Text(200, "The configuration is valid")
            : HttpReply.Text(422, string.Join('\n', invalid.Select(setting => setting.Message)));
    }

    private HttpReply CheckHba(HttpRequest request)
    {
        var document = CheckedConfig.Validate(ParseRequest(request).Body).Document;
        var lockouts = string.Join("; ", validator.FindNewLockouts(document));
        return lockouts.Length == 0 ? HttpReply.Text(200, "No lockout was found") : HttpReply.Text(422, lockouts);
    }

    private HttpReply CheckEffect(HttpRequest request)
    {
        var changes = ParseRequest(request).Body["postgresql"] as JsonObject ?? [];
        var hidden = string.Join('\n', validator.FindHiddenChanges(changes));
        return hidden.Length == 0 ? HttpReply.Text(200, "No change is overridden") : HttpReply.Text(422, hidden);
    }

    /// <summary>
    /// Validates the settings that a request changes. Invalid values that are already stored are tolerated, so that a
    /// cluster can always be paused, and a tool can send its whole configuration again.
    /// </summary>
    private HttpReply? Validate(JsonObject? stored, JsonObject document)
    {
        var change = new ConfigChange(stored ?? [], document);
        var refusal = change.FindDanger()
            ?? change.FindInvalidValues((dcs as IAgentDcs)?.Name ?? "", validator.Catalog);
        return refusal is null ? null : HttpReply.Text(400, refusal);
    }

    private string DescribeFailure(WriteOutcome outcome, JsonObject config) =>
        outcome == WriteOutcome.Denied
            ? ConfigDocument.DescribeDenial(JsonText.Compact(config), (dcs as IAgentDcs)?.LastFailure ?? "")
            : Unconfirmed;

    private Task<WriteOutcome> WriteAsync(HttpRequest request, JsonObject config, DcsVersion? version)
    {
        journal.NoteRequest(RequestSubjects.ForConfig(config), request.GetOrigin());
        var json = JsonText.Compact(config);

        // The write gets a new deadline, because validating a large document can take seconds.
        return dcs.WriteAsync(DcsRecord.Config, json, version, clusters.GetDeadline(), request.GetStoppingToken());
    }

    private static (JsonObject Body, ConfigAccess Access) ParseRequest(HttpRequest request)
    {
        var body = DynamicDocument.Parse(RequestBody.Parse(request)) ?? [];
        return (body, AccessRules.For(request).GetConfigAccess(isAuthorized: true));
    }

    private static async Task<(JsonObject Body, ConfigAccess Access)> ParseChangeAsync(HttpRequest request)
    {
        var (body, access) = ParseRequest(request);
        return (body, access with { CommandRefusal = await AccessRules.For(request).FindCommandRefusalAsync(request) });
    }

    private static JsonObject? ParseStored(ClusterState cluster) =>
        cluster.Config is { } config ? DynamicDocument.Parse(config.Json) : null;
}
