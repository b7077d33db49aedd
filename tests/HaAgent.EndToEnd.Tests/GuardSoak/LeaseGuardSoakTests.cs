using HaAgent.EndToEnd.Tests.Support;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// Measures how reliably the lease guard stops the primary when the agent misses its deadline, and checks that the
/// guard does not fire without cause. <see cref="GuardSoakSize"/> sets the number of rounds.
/// </summary>
[Collection(nameof(NonParallel))]
public class LeaseGuardSoakTests(ClusterPool pool) : IClassFixture<ClusterPool>, IAsyncLifetime
{
    public ValueTask InitializeAsync() => new(pool.EnsureStartedAsync());

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
        {
            pool.SaveLogs();
        }

        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task FencesBeforeLeaseExpires_WhenAgentIsSuspendedOrKilled()
    {
        var rounds = new List<MissedDeadlineRound>();
        try
        {
            await pool.RunAsync(GuardSoakSize.Configured.MissedDeadlineRounds, rounds, (cluster, index) =>
                MissedDeadlineRound.RunAsync(cluster, kill: index % 2 == 1)
            );
        }
        finally
        {
            ReportMissedDeadlines(rounds);
        }

        Assert.All(rounds, round =>
        {
            Assert.True(round.Margin > TimeSpan.Zero, $"{round}");
            Assert.True(round.HandoverGap > TimeSpan.Zero, $"{round}");
        });
    }

    [Fact]
    public async Task DoesNotFire_WhenAgentResumesOneSecondBeforeDeadline()
    {
        var rounds = new List<NearDeadlineRound>();
        var discarded = await pool.RunAsync(GuardSoakSize.Configured.NearDeadlineRounds, rounds, (cluster, _) =>
            NearDeadlineRound.RunAsync(cluster)
        );
        const string Prefix = "suspended until 1 s before the deadline: ";
        SoakReport.AddCount(
            Prefix + "firings",
            rounds.Count,
            rounds.Count(round => round.HasGuardFired),
            $"limit 0, except in {rounds.Count(round => round.IsServerSlow)} rounds with a slow shutdown; {discarded} rounds discarded because the agent was resumed too late"
        );
        SoakReport.AddCount(
            Prefix + "fenced by the agent",
            rounds.Count,
            rounds.Count(round => round.FenceModes.Length > 0),
            FormatFenceModes(rounds)
        );
        SoakReport.AddDistribution(
            Prefix + "time to fence",
            [.. rounds.Select(round => round.FenceDuration).OfType<TimeSpan>()],
            "no limit"
        );
        SoakReport.AddCount(
            Prefix + "primary kept",
            rounds.Count,
            rounds.Count(round => round.KeptPrimary),
            "no limit: the agent fences before the guard's deadline"
        );
        SoakReport.AddCount(
            Prefix + "same leader afterwards",
            rounds.Count,
            rounds.Count(round => round.HasSameLeader),
            "no limit"
        );
        SoakReport.AddDistribution(
            Prefix + "resumed late by",
            [.. rounds.Select(round => round.ResumeDelay)],
            "no limit: delay of the test itself"
        );
        SoakReport.AddDistribution(
            Prefix + "last write to lease expiry",
            [.. rounds.Select(round => round.Margin).OfType<TimeSpan>()],
            "limit above 0"
        );
        Assert.All(rounds, round => Assert.False(round.HasGuardFired && !round.IsServerSlow, $"{round}"));
        Assert.All(rounds, round => Assert.True(round.Margin is null || round.Margin > TimeSpan.Zero, $"{round}"));
    }

    [Fact]
    public async Task DoesNotFire_WhenAgentIsKilledAndRestarted()
    {
        var rounds = new List<AgentRestartRound>();
        await pool.RunAsync(GuardSoakSize.Configured.RestartRounds, rounds, (cluster, _) =>
            AgentRestartRound.RunAsync(cluster)
        );
        const string Prefix = "agent killed and restarted: ";
        SoakReport.AddCount(Prefix + "firings", rounds.Count, rounds.Count(round => round.HasGuardFired), "limit 0");
        SoakReport.AddCount(Prefix + "primary kept", rounds.Count, rounds.Count(round => round.KeptPrimary), "all");
        SoakReport.AddDistribution(
            Prefix + "time until it is leader",
            [.. rounds.Select(round => round.RestartTime)],
            "no limit"
        );
        SoakReport.AddDistribution(
            Prefix + "time left to the old deadline",
            [.. rounds.Select(round => round.TimeToOldDeadline)],
            "limit above 0"
        );
        Assert.All(rounds, round => Assert.True(round is { HasGuardFired: false, KeptPrimary: true }, $"{round}"));
    }

    [Fact]
    public async Task DoesNotFire_WhenShutdownCheckpointOfSwitchoverIsSlow()
    {
        var rounds = new List<SlowSwitchoverRound>();
        var discarded = await pool.RunAsync(GuardSoakSize.Configured.SwitchoverRounds, rounds, (cluster, _) =>
            SlowSwitchoverRound.RunAsync(cluster)
        );
        const string Prefix = "switchover, checkpoint of 10 s: ";
        SoakReport.AddCount(
            Prefix + "firings",
            rounds.Count,
            rounds.Count(round => round.HasGuardFired),
            $"limit 0; {discarded} rounds discarded because the checkpoint finished too early"
        );
        SoakReport.AddDistribution(
            Prefix + "shutdown",
            [.. rounds.Select(round => round.ShutdownDuration)],
            "10 s at least"
        );
        SoakReport.AddDistribution(
            Prefix + "last write to first write",
            [.. rounds.Select(round => round.Interruption)],
            "no limit"
        );
        Assert.All(rounds, round =>
        {
            Assert.False(round.HasGuardFired, $"{round}");
            Assert.True(round.Interruption > TimeSpan.Zero, $"{round}");
            Assert.InRange(
                round.ShutdownDuration,
                TimeSpan.FromSeconds(SlowSwitchoverRound.CheckpointSeconds),
                TimeSpan.MaxValue
            );
        });
    }

    private static void ReportMissedDeadlines(List<MissedDeadlineRound> rounds)
    {
        (string Fault, List<MissedDeadlineRound> Rounds)[] roundsByFault =
        [
            ("suspended", rounds.FindAll(round => !round.WasKilled)),
            ("killed", rounds.FindAll(round => round.WasKilled)),
        ];
        foreach (var (fault, group) in roundsByFault)
        {
            SoakReport.AddDistribution(
                $"agent {fault}: last write to lease expiry",
                [.. group.Select(round => round.Margin)],
                "limit above 0"
            );
            SoakReport.AddDistribution(
                $"agent {fault}: ... on the open connection",
                [.. group.Select(round => round.OpenConnectionMargin)],
                "limit above 0"
            );
            SoakReport.AddDistribution(
                $"agent {fault}: ... on new connections",
                [.. group.Select(round => round.NewConnectionMargin)],
                "limit above 0"
            );
            SoakReport.AddDistribution(
                $"agent {fault}: last write to the new primary's first",
                [.. group.Select(round => round.HandoverGap)],
                "limit above 0"
            );
        }

        var firings = rounds.ConvertAll(round => round.GuardFiring);
        SoakReport.AddDistribution(
            "lease expiry to the new primary's first write",
            [.. rounds.Select(round => round.FirstWriteAfterExpiry)],
            "no limit"
        );
        SoakReport.AddDistribution(
            "guard: delay after its deadline",
            [.. firings.Select(firing => firing.Delay)],
            "no limit"
        );
        SoakReport.AddDistribution(
            "guard: from the first signal until no process was left",
            [.. firings.Select(firing => firing.Duration)],
            "no limit"
        );
        SoakReport.AddCount(
            "guard: needed SIGKILL",
            firings.Count,
            firings.Count(firing => firing.NeededSigkill),
            "no limit"
        );
        SoakReport.AddCount(
            "two writable servers",
            rounds.Count,
            rounds.Count(round => round.HandoverGap <= TimeSpan.Zero),
            "limit 0 rounds, 0 s"
        );
    }

    private static string FormatFenceModes(List<NearDeadlineRound> rounds) =>
        string.Join(", ", rounds.CountBy(round => round.FenceModes).Select(mode => $"{mode.Value} {mode.Key}"));
}
