using HaAgent.Core.Effects;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Decisions;
using HaAgent.Core.Tests.Loop;

namespace HaAgent.Core.Tests.Jobs;

public class A_promotion
{
    [Fact]
    public async Task Of_a_server_that_has_halted_replay_ends_the_server_and_fails()
    {
        var server = new StoppingServer(null) { IsHaltedStandby = true };
        var steps = new JobSteps(
            server,
            new BeforeStop(server, new ScriptsThatListen(), new FixedSettings(HaSettings.Default)),
            server
        );
        var result = await steps.PromoteAsync(new(default, Instant.Never), _ => { }, CancellationToken.None);
        Assert.Contains("replay was paused", Assert.IsType<JobResult.Failed>(result).Detail, StringComparison.Ordinal);
        Assert.Equal([StopMode.Immediate], server.Signals);
    }

    /// <summary>Otherwise the new primary could acknowledge commits that no standby has.</summary>
    [Fact]
    public async Task Is_not_begun_before_its_commits_wait_for_standbys()
    {
        var server = new StoppingServer(null);
        var steps = new JobSteps(
            server,
            new BeforeStop(server, new ScriptsThatListen(), new FixedSettings(HaSettings.Default)),
            server
        );
        var result = await steps.PromoteAsync(
            new(default, Instant.Never, "ANY 1 (a,b)"),
            _ => { },
            CancellationToken.None
        );
        Assert.Equal(new JobResult.Failed("not in effect"), result);
    }

    [Fact]
    public void That_failed_with_the_end_of_the_server_leaves_the_key_to_others_and_then_starts_a_replica()
    {
        var ended = Given
            .Stopped()
            .LeadBy("b")
            .WithLease(TimeSpan.Zero)
            .State(s =>
                After.Job(
                    s,
                    HaSettings.Default,
                    new JobSpec.Promote(default, Instant.Never),
                    new JobResult.Failed("halted"),
                    Given.Now
                )
            );
        ended.MustDecide<Decision.ReleaseLease>(ReasonId.PromoteFailed);
        Assert.IsType<JobSpec.StartReplica>(
            ended.NobodyLeads().WithAuthority(new NodeAuthority.None()).Decided<Decision.StartJob>().Job
        );
    }
}
