using System.Collections.Immutable;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks that no agent repeats an action without a delay, which would overload the disk, the DCS or the primary.
/// </summary>
/// <remarks>
/// A loop that waits for I/O in each round causes few simulation events, so this class counts the actions that an agent
/// starts. The limits are about twice the highest counts in correct histories.
/// </remarks>
internal sealed class Circles(SimCluster cluster)
{
    private const int JobStarted = 2030;
    private const int UpkeepFailed = 2040;
    private const int Turn = 0;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(3);

    /// <summary>The maximum count per node within <see cref="Window"/>, by event id.</summary>
    /// <remarks>The HA loop sleeps for at least 5 ms even when work is due.</remarks>
    private static readonly ImmutableDictionary<int, (int MaxCount, string Description)> Bounds = new Dictionary<
        int,
        (int, string)
    >
    {
        [JobStarted] = (60, "jobs"),
        [UpkeepFailed] = (60, "housekeeping failures"),
        [Turn] = (1200, "iterations"),
    }.ToImmutableDictionary();

    private readonly Dictionary<(string Node, int Id), Queue<TimeSpan>> _recent = [];

    public void Turned(SimNode node) => Happened(node.Name, Turn);

    public void Happened(string node, int id)
    {
        if (!Bounds.TryGetValue(id, out var bound))
        {
            return;
        }

        if (!_recent.TryGetValue((node, id), out var recent))
        {
            _recent.Add((node, id), recent = new());
        }

        var now = cluster.World.Time.Now;
        recent.Enqueue(now);
        while (now - recent.Peek() > Window)
        {
            recent.Dequeue();
        }

        if (recent.Count > bound.MaxCount)
        {
            cluster.Violations.Add(
                "rules",
                $"{node} is in a busy loop: {recent.Count} {bound.Description} within {Window.TotalSeconds:0} s"
            );
            recent.Clear();
        }
    }
}
