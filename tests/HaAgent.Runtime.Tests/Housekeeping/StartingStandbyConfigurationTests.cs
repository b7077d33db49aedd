using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Housekeeping;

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
        var task = GetDueTask(Starting());
        Assert.Equal(new ApplyPlan(IsPrimary: false, Leader, Force: false, SkipsSql: true), task?.Plan);
    }

    [Fact]
    public void SetsUpstream_WhenRoleIsKnownOnlyFromSignalFile() =>
        Assert.Equal(Leader, GetDueTask(Starting().WithState(_ => new NodeState()))?.Plan.Follow);

    [Fact]
    public void AppliesOnlyOnce() => Assert.Null(GetDueTask(WithConfigurationApplied(Starting())));

    [Fact]
    public void AppliesAgain_ForNewPostmaster() =>
        Assert.NotNull(
            GetDueTask(
                WithConfigurationApplied(Starting())
                    .With(current =>
                        current with
                        {
                            Postgres = current.Postgres with { Process = new ServerProcess.Running(4712, current.At) },
                        }
                    )
            )
        );

    [Fact]
    public void AppliesAgain_WhenNewLeaderHasReplayedItsWal()
    {
        var given = WithConfigurationApplied(Starting()).WithLeader("c");
        Assert.Null(GetDueTask(given));

        given.WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(2) } });
        Assert.Equal("c", GetDueTask(given)?.Plan.Follow?.Name.Value);
    }

    [Fact]
    public void AppliesAgain_WhenServerAcceptsConnections()
    {
        var applied = ((NodeView)WithConfigurationApplied(Starting())).State.Server.AppliedConfiguration;

        var task = GetDueTask(Given.Replica().WithState(s => s.With(new() { AppliedConfiguration = applied })));

        Assert.Equal(new ApplyPlan(IsPrimary: false, Leader, Force: false, SkipsSql: false), task?.Plan);
        Assert.Null(GetDueTask(Given.Replica().WithState(s => s.With(new() { AppliedConfiguration = task!.Applied }))));
    }

    [Fact]
    public void DoesNothing_WhenLeaderIsUnknown()
    {
        Assert.Null(GetDueTask(Starting().WithoutLeader()));
        Assert.Null(GetDueTask(Starting().WithDcsUnavailable()));
    }

    [Fact]
    public void DoesNothing_WhenLeaderHasNoAddress() =>
        Assert.Null(
            GetDueTask(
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
        Assert.Null(GetDueTask(Starting().WithLeader("b").WithTags(tags => tags with { ReplicateFrom = new("c") })));
        Assert.Null(GetDueTask(Starting().WithTags(tags => tags with { NoStream = true })));
    }

    [Fact]
    public void DoesNothing_WhenPromotionMayBeInProgress()
    {
        Assert.Null(GetDueTask(Starting().WithState(s => s.With(new() { MayBePromoting = true }))));
        Assert.Null(GetDueTask(Starting().WithState(s => s.With(new() { IsPromotionIssued = true }))));
    }

    [Fact]
    public void DoesNothing_WhenStartedAsPrimary() =>
        Assert.Null(GetDueTask(Starting().WithState(s => s.With(new() { LocalRole = LocalRole.Primary }))));

    [Fact]
    public void DoesNothing_WithoutStandbySignalFile()
    {
        Assert.Null(
            GetDueTask(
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
        Assert.Null(GetDueTask(Starting().WithDirectory(new DataDirectory.Unreadable("the disk does not answer"))));
    }

    [Fact]
    public void DoesNothing_DuringJobFenceOrHandover()
    {
        Assert.Null(GetDueTask(Starting().WithJob(new JobSpec.Stop(""))));
        Assert.Null(GetDueTask(Starting().WithState(s => s.With(new() { IsBeingFenced = true }))));
        Assert.Null(
            GetDueTask(
                Starting()
                    .WithState(s =>
                        s.With(
                            new()
                            {
                                Procedure = Given.StoppedSwitchover(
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
        Assert.NotNull(GetDueTask(Starting().WithJob(new JobSpec.StartReplica(null, default, ""))));

    [Fact]
    public void DoesNothing_WhenServerIsUnresponsiveOrStopped()
    {
        Assert.Null(GetDueTask(Starting().NotResponding()));
        Assert.Null(GetDueTask(Given.Stopped()));
    }

    private static Given Starting() => Given.Replica().StartingUp();

    private static Given WithConfigurationApplied(Given given) =>
        given.WithState(s => s.With(new() { AppliedConfiguration = GetDueTask(given)!.Applied }));

    private static HousekeepingTask.ApplyConfiguration? GetDueTask(NodeView view) =>
        (HousekeepingTask.ApplyConfiguration?)ConfigurationTask.GetIfDue(view);
}
