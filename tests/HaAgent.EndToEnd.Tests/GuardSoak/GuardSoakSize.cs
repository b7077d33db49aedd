using System.Globalization;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// How much work the lease guard soak tests do: a few rounds by default, and many with <c>./build.sh soak guard</c>.
/// The deadline below is the time at which the guard stops PostgreSQL unless the agent renews its lease.
/// </summary>
/// <param name="MissedDeadlineRounds">
/// The number of rounds in which the agent stays suspended or dead (half of the rounds each) beyond the deadline.
/// </param>
/// <param name="NearDeadlineRounds">
/// The number of rounds in which the agent is suspended until one second before the deadline.
/// </param>
/// <param name="RestartRounds">The number of rounds in which the agent is killed and restarted immediately.</param>
/// <param name="SwitchoverRounds">The number of rounds with a switchover whose shutdown checkpoint is slow.</param>
/// <param name="PressureSeconds">The duration of the test with CPU and memory pressure.</param>
/// <param name="Clusters">The number of clusters that run rounds in parallel.</param>
internal sealed record GuardSoakSize(
    int MissedDeadlineRounds,
    int NearDeadlineRounds,
    int RestartRounds,
    int SwitchoverRounds,
    int PressureSeconds,
    int Clusters
)
{
    /// <summary>The environment variable with the six numbers in the order above, separated by commas.</summary>
    private const string Variable = "HAAGENT_GUARD_FIGURES";

    public static GuardSoakSize Configured { get; } =
        Parse(Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } value ? value : "4,4,3,1,60,4");

    private static GuardSoakSize Parse(string text) =>
        text.Split(',').Select(number => int.Parse(number, CultureInfo.InvariantCulture)).ToArray()
            is [var past, var upTo, var restarts, var switchovers, var busy, var clusters]
            ? new GuardSoakSize(past, upTo, restarts, switchovers, busy, clusters)
            : throw new FormatException($"{Variable} must contain six numbers, not '{text}'.");
}
