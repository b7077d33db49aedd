using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Effects;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Effects;

public class PromotionJobTests
{
    [Fact]
    public async Task StopsServerAndFails_WhenReplayIsPaused()
    {
        var server = new FakeStoppingServer(null) { IsPausedStandby = true };
        var steps = new PromotionSteps(server, server, server.CreateSteps(), server.Clock, (_, _) => { });
        var result = await steps.PromoteAsync(new(default, Instant.Never), CancellationToken.None);
        Assert.Contains("replay was paused", Assert.IsType<JobResult.Failed>(result).Detail, StringComparison.Ordinal);
        Assert.Equal([StopMode.Immediate], server.Signals);
    }

    /// <summary>
    /// Without <c>synchronous_standby_names</c>, the new primary could acknowledge commits that no standby has.
    /// </summary>
    [Fact]
    public async Task DoesNotPromote_WhenSyncStandbyNamesCannotBeSet()
    {
        var server = new FakeStoppingServer(null);
        var steps = new PromotionSteps(server, server, server.CreateSteps(), server.Clock, (_, _) => { });
        var result = await steps.PromoteAsync(new(default, Instant.Never, "ANY 1 (a,b)"), CancellationToken.None);
        Assert.Equal(new JobResult.Failed("not in effect"), result);
    }

    [Fact]
    public void ReleasesLockAndStartsReplica_AfterFailedPromotion()
    {
        var ended = Given
            .Stopped()
            .WithLeader("b")
            .WithLease(TimeSpan.Zero)
            .WithState(s =>
                StateAfter.Job(
                    s,
                    HaSettings.Default,
                    new JobSpec.Promote(default, Instant.Never),
                    new JobResult.Failed("halted"),
                    Given.Now
                )
            );
        ended.AssertDecision<Decision.ReleaseLock>(ReasonId.PromotionFailed);
        Assert.IsType<JobSpec.StartReplica>(
            ended.WithoutLeader().WithAuthority(new WriteAuthority.None()).AssertDecisionType<Decision.StartJob>().Job
        );
    }
}
