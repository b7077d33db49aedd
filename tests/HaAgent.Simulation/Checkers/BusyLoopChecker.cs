using System.Collections.Immutable;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that no agent repeats an action without a delay, which would overload the disk, the DCS or the primary.
/// </summary>
/// <remarks>
/// A busy loop that waits for I/O causes too few simulation events to stand out, so this class counts the agent's
/// actions instead. The limits are about twice the highest counts in simulation runs without a violation.
/// </remarks>
internal sealed class BusyLoopChecker(SimCluster cluster)
{
    private const int JobStartedEventId = 2030;
    private const int HousekeepingFailedEventId = 2040;
    private const int IterationEventId = 0;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(3);

    /// <summary>The maximum count per node within <see cref="Window"/>, by event id.</summary>
    /// <remarks>The HA loop sleeps for at least 5 ms between iterations, so at most 600 fit into the window.</remarks>
    private static readonly ImmutableDictionary<int, (int MaxCount, string Description)> Limits = new Dictionary<
        int,
        (int, string)
    >
    {
        [JobStartedEventId] = (60, "jobs"),
        [HousekeepingFailedEventId] = (60, "housekeeping failures"),
        [IterationEventId] = (1200, "iterations"),
    }.ToImmutableDictionary();

    private readonly Dictionary<(string Node, int Id), Queue<TimeSpan>> _recent = [];

    public void OnIterationCompleted(SimNode node) => OnLogEvent(node.Name, IterationEventId);

    public void OnLogEvent(string node, int eventId)
    {
        if (!Limits.TryGetValue(eventId, out var limit))
        {
            return;
        }

        if (!_recent.TryGetValue((node, eventId), out var recent))
        {
            _recent.Add((node, eventId), recent = new());
        }

        var now = cluster.World.Time.Now;
        recent.Enqueue(now);
        while (now - recent.Peek() > Window)
        {
            recent.Dequeue();
        }

        if (recent.Count > limit.MaxCount)
        {
            cluster.Violations.Add(
                "rules",
                $"{node} is in a busy loop: {recent.Count} {limit.Description} within {Window.TotalSeconds:0} s"
            );
            recent.Clear();
        }
    }
}
