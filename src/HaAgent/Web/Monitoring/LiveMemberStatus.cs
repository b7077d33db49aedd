using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Web.Monitoring;

/// <summary>
/// The parts of a member's status document from which the page draws the topology and the lag. Patroni's health checks
/// return the same document. A null value is unknown.
/// </summary>
internal sealed record LiveMemberStatus
{
    public required string State { get; init; }
    public string? ReplicationState { get; init; }
    public long? Timeline { get; init; }

    /// <summary>The end of the WAL that the server can send to its standbys.</summary>
    public long? WalEnd { get; init; }
    public long? Replayed { get; init; }

    /// <summary>The application names of the standbys that stream from this member.</summary>
    public ImmutableArray<string> Standbys { get; init; } = [];

    /// <returns>Null if the text is not a status document.</returns>
    public static LiveMemberStatus? Parse(string text)
    {
        if (JsonInput.ParseObject(text) is not { } document || GetText(document["state"]) is not { } state)
        {
            return null;
        }

        var positions = document["xlog"] as JsonObject ?? [];
        var replayed = GetPositive(positions["replayed_location"]);
        long?[] ends = [GetPositive(positions["location"]), GetPositive(positions["received_location"]), replayed];
        return new LiveMemberStatus
        {
            State = state,
            ReplicationState = GetText(document["replication_state"]),
            Timeline = GetPositive(document["timeline"]),
            WalEnd = ends.Max(),
            Replayed = replayed,
            Standbys =
            [
                .. (document["replication"] as JsonArray ?? [])
                    .OfType<JsonObject>()
                    .Select(sender => GetText(sender["application_name"]))
                    .OfType<string>(),
            ],
        };
    }

    /// <summary>Returns a text from outside the process, made printable and short; null if there is none.</summary>
    public static string? GetText(JsonNode? node) =>
        node is JsonValue && ValueParsers.GetText(node) is { Length: > 0 } text
            ? PrintableText.Excerpt(PrintableText.Escape(text), PrintableText.MaxNameLength)
            : null;

    private static long? GetPositive(JsonNode? node) =>
        ValueParsers.ParseInteger(node) is > 0 and var value ? value : null;
}
