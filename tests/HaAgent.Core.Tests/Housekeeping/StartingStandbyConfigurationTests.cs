using HaAgent.Core.Housekeeping;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Housekeeping;

/// <summary>
/// Tests the configuration of a standby that is still starting up. The standby may have been started without an
/// upstream server, and may need the leader's WAL before it can accept connections.
/// </summary>
public class StartingStandbyConfigurationTests
{
    private static readonly Upstream Leader = new(new("a"), "postgres://10.0.0.1:5432/a");

    [Fact]
    public void SetsUpstream()
    {
        var task = Due(Starting());
        Assert.Equal(new ApplyPlan(IsPrimary: false, Leader, Force: false, IsStarting: true), task?.Plan);
    }

    [Fact]
    public void SetsUpstream_WhenRoleIsKnownOnlyFromSignalFile() =>
        Assert.Equal(Leader, Due(Starting().WithState(_ => new NodeState()))?.Plan.Follow);

    [Fact]
    public void AppliesOnlyOnce() => Assert.Null(Due(AfterApplied(Starting())));

    [Fact]
    public void AppliesAgain_ForNewPostmaster() =>
        Assert.NotNull(
            Due(
                AfterApplied(Starting())
                    .With(current =>
                        current with
                        {
                            Postgres = current.Postgres with { Process = new ServerProcess.Running(4712, current.At) },
                        }
                    )
            )
        );

    [Fact]
    public void AppliesAgain_WhenLeaderChanges() =>
        Assert.Equal("c", Due(AfterApplied(Starting()).WithLeader("c"))?.Plan.Follow?.Name.Value);

    [Fact]
    public void AppliesAgain_WhenServerAcceptsConnections()
    {
        var applied = ((NodeView)AfterApplied(Starting())).State.Server.Applied;

        var task = Due(Given.Replica().WithState(s => s.With(new() { Applied = applied })));

        Assert.Equal(new ApplyPlan(IsPrimary: false, Leader, Force: false, IsStarting: false), task?.Plan);
        Assert.Null(Due(Given.Replica().WithState(s => s.With(new() { Applied = task!.Applied }))));
    }

    [Fact]
    public void DoesNothing_WhenLeaderIsUnknown()
    {
        Assert.Null(Due(Starting().WithoutLeader()));
        Assert.Null(Due(Starting().WithDcsUnavailable()));
    }

    [Fact]
    public void DoesNothing_WhenLeaderHasNoAddress() =>
        Assert.Null(
            Due(
                Starting()
                    .WithCluster(c =>
                        c with
                        {
                            Members = [Given.CreateMember("a", PostgresRole.Primary) with { ConnUrl = null }],
                        }
                    )
            )
        );

    [Fact]
    public void DoesNothing_WhenNodeHoldsLockOrHasNostreamTag()
    {
        Assert.Null(Due(Starting().WithLeader("b").WithTags(tags => tags with { ReplicateFrom = new("c") })));
        Assert.Null(Due(Starting().WithTags(tags => tags with { NoStream = true })));
    }

    [Fact]
    public void DoesNothing_WhenPromotionMayBeInProgress()
    {
        Assert.Null(Due(Starting().WithState(s => s.With(new() { MayBePromoting = true }))));
        Assert.Null(Due(Starting().WithState(s => s.With(new() { PromoteIssued = true }))));
    }

    [Fact]
    public void DoesNothing_WhenStartedAsPrimary() =>
        Assert.Null(Due(Starting().WithState(s => s.With(new() { LocalRole = LocalRole.Primary }))));

    [Fact]
    public void DoesNothing_WithoutStandbySignalFile()
    {
        Assert.Null(
            Due(
                Starting()
                    .With(current =>
                        current with
                        {
                            Postgres = current.Postgres with
                            {
                                Directory = (DataDirectory.Initialized)current.Postgres.Directory with
                                {
                                    HasStandbySignal = false,
                                },
                            },
                        }
                    )
            )
        );
        Assert.Null(Due(Starting().WithDirectory(new DataDirectory.Unreadable("the disk does not answer"))));
    }

    [Fact]
    public void DoesNothing_DuringJobFenceOrHandover()
    {
        Assert.Null(Due(Starting().WithJob(new JobSpec.Stop(""))));
        Assert.Null(Due(Starting().WithState(s => s.With(new() { IsBeingFenced = true }))));
        Assert.Null(
            Due(
                Starting()
                    .WithState(s =>
                        s.With(
                            new()
                            {
                                Operation = Given.StoppedSwitchover(
                                    new("c"),
                                    new(1),
                                    new(1),
                                    Given.Now,
                                    released: true,
                                    forShutdown: false,
                                    []
                                ),
                            }
                        )
                    )
            )
        );
    }

    /// <summary>
    /// The upstream server may have failed after the start job began, so the configuration cannot wait for the job to
    /// end.
    /// </summary>
    [Fact]
    public void Applies_WhileStartJobIsWaiting() =>
        Assert.NotNull(Due(Starting().WithJob(new JobSpec.StartReplica(null, default, ""))));

    [Fact]
    public void DoesNothing_WhenServerIsUnresponsiveOrStopped()
    {
        Assert.Null(Due(Starting().NotResponding()));
        Assert.Null(Due(Given.Stopped()));
    }

    private static Given Starting() => Given.Replica().StartingUp();

    private static Given AfterApplied(Given given) =>
        given.WithState(s => s.With(new() { Applied = Due(given)!.Applied }));

    private static HousekeepingTask.ApplyConfiguration? Due(NodeView view) =>
        (HousekeepingTask.ApplyConfiguration?)ConfigurationTask.GetIfDue(view);
}
