namespace HaAgent.Hosting.Events;

/// <summary>The parameters of <c>GET /events</c>.</summary>
/// <param name="After">A cursor; 0 selects all events.</param>
/// <param name="Limit">How many of the last matching events to return.</param>
internal sealed record EventQuery(
    long After = 0,
    DateTimeOffset Since = default,
    string? Id = null,
    int Limit = int.MaxValue,
    string? Kind = null
);
