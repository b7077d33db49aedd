using System.Text.Json;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Diagnostics.Tests.Events;

public class LeaderChangeReportTests
{
    private static readonly ClusterEvent Draft = new()
    {
        Id = "1",
        Time = Given.Today,
        Member = "b",
        Kind = EventKinds.LeaderChange,
        Message = "",
        Initiator = EventInitiator.ForRule("R90"),
    };

    private static readonly Takeover AfterExpiry = new(
        new("b"),
        Given.CreateMember("a", PostgresRole.Primary) with
        {
            RunsHaAgent = true,
        },
        At(0)
    )
    {
        Loss = new(At(-20), new("a"), LockEndCause.Expired, RevokedLeaseEnd: null),
        LeaseExpiry = TimeSpan.FromSeconds(30),
    };

    private static readonly TakeoverFindings Promoted = new() { Promotion = new(At(100)) };

    [Fact]
    public void SplitsGapIntoPhases_FromAccountOfPreviousLeader()
    {
        var stop = new ServerStop("PostgreSQL crashed on a", EventInitiator.ForRule("X16"), IsFailure: true, At(-300))
        {
            StoppedAt = At(-300),
            NotBefore = At(-550),
            FencedAt = At(-30),
        };
        var findings = Promoted with { Stop = stop, LastWalAt = At(-310), RoutedAt = At(140) };
        var change = LeaderChangeReport.Complete(Draft, AfterExpiry, findings);
        Assert.Equal("failover from a to b: PostgreSQL crashed on a", change.Message);
        Assert.Equal(
            [("detection", 10), ("fence", 270), ("lock", 30), ("promotion", 100), ("routing", 40L)],
            change.Phases!.Value.Select(phase => (phase.Name, phase.Ms))
        );
        Assert.Equal((450, null, "X16"), (change.GapMs, change.GapEstimated, change.Initiator.Rule));
    }

    [Theory]
    [InlineData(-180, 280)]
    [InlineData(-5_000, 300)]
    public void StartsGapOfSwitchoverAtLastCommit_UnlessClusterWasIdle(int lastCommit, int gap)
    {
        var stop = new ServerStop("", EventInitiator.Agent, IsFailure: false, At(-200)) { StoppedAt = At(-200) };
        var findings = Promoted with { Stop = stop, LastCommitAt = At(lastCommit), LastWalAt = At(-50) };
        var change = LeaderChangeReport.Complete(Draft, AfterExpiry, findings);
        Assert.Equal((gap, 0), (change.GapMs, change.Phases!.Value[0].Ms));
    }

    [Theory]
    [InlineData(-27_000, PeerFailure.TimedOut, 27_100, "the host was lost or cut off")]
    [InlineData(-1_500, PeerFailure.Refused, 1_600, "its agent died while PostgreSQL kept running")]
    [InlineData(-900_000, PeerFailure.Refused, 30_620, "its agent is not running")]
    public void InfersCauseAndStart_WhenPreviousLeaderIsUnreachable(
        int lastWal,
        PeerFailure failure,
        int gap,
        string cause
    )
    {
        var change = LeaderChangeReport.Complete(
            Draft,
            AfterExpiry,
            Promoted with
            {
                LastWalAt = At(lastWal),
                Failure = failure,
            }
        );
        Assert.Contains(cause, change.Message, StringComparison.Ordinal);
        Assert.Equal((gap, true), (change.GapMs, change.GapEstimated));
        Assert.Equal(gap - 120, change.Phases!.Value[0].Ms);
    }

    [Theory]
    [InlineData(-56_000, -600_000, "at most 30620")] // The cluster was idle before the failure.
    [InlineData(-21_000, -600_000, "at most 21100")]
    [InlineData(-56_000, -31_000, "at most 56100")] // An election in the DCS has extended the lease.
    [InlineData(-56_000, null, "at most 56100")]
    [InlineData(-900_000, -31_000, "about 30620")]
    public void StartsGapAtLastRenewal_UnlessLeaseMayHaveBeenExtended(int lastWal, int? stableSince, string gap)
    {
        var takeover = AfterExpiry with { DcsStableSince = stableSince is { } since ? At(since) : null };

        var change = LeaderChangeReport.Complete(Draft, takeover, Promoted with { LastWalAt = At(lastWal) });

        Assert.Equal($"no writes for {gap} ms", change.DescribeGap());
    }

    [Theory]
    [InlineData(LockEndCause.Released, PeerFailure.Refused, "handover")]
    [InlineData(LockEndCause.Released, PeerFailure.TimedOut, "handover")] // The address of the Pod is gone.
    [InlineData(LockEndCause.Released, null, "handover")] // The agent has been restarted.
    [InlineData(LockEndCause.Expired, PeerFailure.Refused, "failover")]
    public void ReportsNoFailover_WhenAgentHasReleasedLockAndExited(
        LockEndCause cause,
        PeerFailure? failure,
        string kind
    )
    {
        var takeover = AfterExpiry with { Loss = new(At(-20), new("a"), cause, RevokedLeaseEnd: null) };

        var change = LeaderChangeReport.Complete(Draft, takeover, Promoted with { Failure = failure });

        Assert.StartsWith($"{kind} from a to b", change.Message, StringComparison.Ordinal);
        Assert.Equal(kind == "failover", change.Warning);
    }

    [Fact]
    public void ReportsFailover_WhenPatroniHasReleasedLockAndStillResponds()
    {
        var takeover = AfterExpiry with
        {
            Previous = AfterExpiry.Previous! with { RunsHaAgent = false },
            Loss = new(At(-20), new("a"), LockEndCause.Released, RevokedLeaseEnd: null),
        };

        Assert.True(LeaderChangeReport.Complete(Draft, takeover, Promoted).Warning);
    }

    [Theory]
    [InlineData(0, 30)]
    [InlineData(3_600_000, 40)]
    [InlineData(-3_600_000, 0)]
    public void ClockSkewCausesErrorOfAtMostOneRoundTrip(int skew, int expected)
    {
        // The response was created 30 ms into a round trip of 40 ms, on a host with another uptime.
        var remoteNow = new Instant(12345678900);
        var stop = new ServerStop("", EventInitiator.Agent, IsFailure: true, remoteNow);
        var sent = new MemberNotes(remoteNow, Given.Today.AddMilliseconds(30 + skew), [], stop);
        var received = MemberNotes.Parse(JsonSerializer.Serialize(sent, EventJson.Default.MemberNotes))!;
        Assert.Equal(
            At(expected),
            received.ToLocalClock(At(0), At(40), Given.Today.AddMilliseconds(40)).Stop!.DetectedAt
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("""{"cursor":1,"events":[null]}""")]
    [InlineData("""{"state":"running","role":"primary"}""")]
    [InlineData("""{"cursor":1,"events":null,"now":{"ticks":1},"utc":"2030-01-01","requests":[null]}""")]
    [InlineData(
        """{"cursor":1,"events":[{"id":1}],"now":{"ticks":9223372036854775807},"utc":"2030-01-01","requests":[]}"""
    )]
    [InlineData("""{"cursor":1,"events":[],"problem":"\ud800"}""")]
    public void RejectsOtherDocuments(string body)
    {
        Assert.Null(EventPage.Parse(body));
        Assert.Null(MemberNotes.Parse(body));
    }

    [Fact]
    public void MergeKeepsMostDetailedVersion()
    {
        var detailed = LeaderChangeReport.Complete(Draft, AfterExpiry, Promoted);
        var earlier = Draft with { Id = "2", Time = Given.Today.AddSeconds(-1) };
        Assert.Equal([earlier, detailed], EventPage.Merge([new(0, [Draft]), new(0, [detailed, earlier])]));
    }

    [Theory]
    [InlineData("10.0.0.7", "bob (web page, 10.0.0.7)")]
    [InlineData("10.0.0.1", "bob (web page, 10.0.0.7) through 10.0.0.1")]
    public void InitiatorDoesNotRepeatAddress(string address, string expected) =>
        Assert.Equal(expected, EventInitiator.ForOperator("bob (web page, 10.0.0.7)", address).ToString());

    private static Instant At(int milliseconds) => Given.Now + TimeSpan.FromMilliseconds(milliseconds);
}
