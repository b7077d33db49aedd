using System.Collections.Immutable;
using HaAgent.Model.Events;
using HaAgent.Model.Formats;

namespace HaAgent.Diagnostics.Events;

/// <summary>The response to <c>GET /events</c>: events from the journal of one member.</summary>
/// <param name="Cursor">The value of the parameter <c>after</c> that selects only the events recorded later.</param>
/// <param name="Events">The events in the order in which they were recorded.</param>
/// <param name="Problem">Why the journal is incomplete or is not being saved; null if it is intact.</param>
public sealed record EventPage(long Cursor, ImmutableArray<ClusterEvent> Events, string? Problem = null)
{
    /// <summary>The path in the REST API, without the leading slash.</summary>
    public const string Path = "events";

    /// <summary>Parses a response, and makes its texts printable. Never throws.</summary>
    /// <returns>Null if the body is anything else, such as the health check with which Patroni responds.</returns>
    public static EventPage? Parse(string body) =>
        JsonInput.Deserialize(body, EventJson.Default.EventPage) is { Events.IsDefault: false } page
            ? new(
                page.Cursor,
                [.. page.Events.Select(entry => entry.ToPrintable())],
                ClusterEvent.Limit(page.Problem, maxLength: 1000)
            )
            : null;

    /// <summary>
    /// Merges the events of several members into one list, oldest first, in which each ID occurs once.
    /// </summary>
    public static ImmutableArray<ClusterEvent> Merge(IEnumerable<EventPage> pages) =>
        [
            .. pages
                .SelectMany(page => page.Events)
                .GroupBy(entry => entry.Id, StringComparer.Ordinal)
                .Select(versions => versions.MaxBy(GetDetailRank)!) // A group is never empty.
                .OrderBy(entry => entry.Time),
        ];

    /// <summary>
    /// A member that could not copy an event of the whole cluster records a version with less detail.
    /// </summary>
    private static (bool HasPhases, bool HasOperator) GetDetailRank(ClusterEvent entry) =>
        (entry.Phases is not null, entry.Initiator.Address is not null);
}
