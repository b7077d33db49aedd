using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Http;

namespace HaAgent.Rest.Endpoints;

/// <summary>
/// Validates a dynamic configuration for the REST API. PostgreSQL parameters are checked against the parameter catalog,
/// which describes the parameters that the local server accepts.
/// </summary>
/// <param name="getCatalog">
/// Returns the catalog; null if this member has never connected to its PostgreSQL server.
/// </param>
internal sealed class ConfigValidator(Func<IParameterCatalog?> getCatalog)
{
    /// <summary>
    /// Validates the settings that a request changes. Invalid values that are already stored are tolerated, so that a
    /// cluster can always be paused, and a tool can send its whole configuration again.
    /// </summary>
    /// <param name="document">The configuration that would be written.</param>
    /// <param name="stored">The configuration in the DCS; null if there is none.</param>
    /// <returns>400 with one line for each invalid setting; null if the document may be written.</returns>
    public HttpReply? Validate(JsonObject document, JsonObject? stored)
    {
        var changes = DynamicDocument.CreatePatch(stored ?? [], document);
        var invalid = CheckedConfig.Validate(document, catalog: getCatalog()).Invalid;
        return CreateRejection(400, [.. invalid.Where(setting => setting.IsTouchedBy(changes))]);
    }

    /// <summary><c>POST /check-config</c>: validates a whole or partial document, and writes nothing.</summary>
    /// <returns>
    /// 200 if the document is valid, 422 if it has invalid or forbidden settings, and 503 if the catalog is not known
    /// yet.
    /// </returns>
    public ValueTask<HttpReply> CheckAsync(JsonElement body, ConfigAccess access)
    {
        var document = DynamicDocument.Parse(body) ?? [];
        if (access.DescribeForbiddenSettings(stored: null, document) is { } reason)
        {
            return ValueTask.FromResult(HttpReply.Text(422, reason));
        }

        if (getCatalog() is not { } parameterCatalog)
        {
            return ValueTask.FromResult(
                HttpReply.Text(503, "This member has not read the parameter catalog of its server yet")
            );
        }

        // Use 422 instead of 400, so that the caller can distinguish an invalid configuration from a malformed request.
        var invalid = CheckedConfig.Validate(document, catalog: parameterCatalog).Invalid;
        return ValueTask.FromResult(CreateRejection(422, invalid) ?? HttpReply.Text(200, "The configuration is valid"));
    }

    // The response is plain text, because the messages quote the request and must not be interpreted as HTML.
    private static HttpReply? CreateRejection(int code, IReadOnlyList<InvalidSetting> invalid) =>
        invalid.Count == 0
            ? null
            : HttpReply.Text(code, string.Join('\n', invalid.Select(setting => setting.Message))) with
            {
                ContentType = "text/plain",
            };
}
