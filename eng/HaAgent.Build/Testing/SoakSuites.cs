namespace HaAgent.Build.Testing;

/// <summary>End-to-end tests with the long durations and counts that produce the figures in docs/safety.md.</summary>
internal static class SoakSuites
{
    public static TestSuite Renewals { get; } = Only("Renewals.").WithVariable("HAAGENT_SOAK_SECONDS", "600");

    // The Counts record of the end-to-end tests describes the six numbers.
    public static TestSuite Guard { get; } =
        Only("GuardFigures.").WithVariable("HAAGENT_GUARD_FIGURES", "200,200,50,20,1800,4");

    public static TestSuite ReplicaCreation { get; } = Only("A_large_replica").WithArguments("-explicit", "only");

    public static TestSuite Switchovers { get; } =
        Only("A_switchover_with_synchronous_replication").WithArguments("-explicit", "only");

    public static TestSuite Faults(int count, int seed) =>
        Only("Faults.").WithVariable("HAAGENT_FAULTS", $"{count},{seed}");

    public static TestSuite Rejoins(int count, int seed) =>
        Only("Rejoins.").WithArguments("-explicit", "only").WithVariable("HAAGENT_FAULTS", $"{count},{seed}");

    private static TestSuite Only(string name) =>
        Suites.NativeEndToEnd.WithArguments("-method", $"*{name}*") with
        {
            Timeout = TimeSpan.FromHours(3),
        };
}
