using HaAgent.Core.Node;
using HaAgent.Core.Rules.Fencing;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Fencing;

/// <summary>
/// Tests the commands that the agent sends to the lease guard, a separate process that stops the primary if the lease
/// is not renewed in time.
/// </summary>
public class LeaseGuardCommandTests
{
    [Fact]
    public void Arms_WithLeaseOfPrimary()
    {
        NodeView view = Given.Primary().WithLease(TimeSpan.FromSeconds(3));
        Assert.Equal(
            new LeaseGuardCommand.Arm(view.Authority.GuardAt, view.Authority.Until, view.State.Leadership.LeaseId),
            GuardPolicy.GetCommand(view)
        );
    }

    [Fact]
    public void Arms_WithProvisionalDeadline()
    {
        var deadline = Given.Now + TimeSpan.FromSeconds(7);
        NodeView view = Given.Primary().WithAuthority(new WriteAuthority.Provisional(deadline));
        Assert.Equal(
            new LeaseGuardCommand.Arm(deadline, deadline, view.State.Leadership.LeaseId),
            GuardPolicy.GetCommand(view)
        );
    }

    [Fact]
    public void Disarms_ForReplicaThatHoldsLock() =>
        Assert.Equal(
            new LeaseGuardCommand.Disarm(),
            GuardPolicy.GetCommand(Given.Replica("a").WithLease(TimeSpan.Zero))
        );

    [Fact]
    public void Arms_DuringPromotionOrStartAsPrimary()
    {
        Assert.IsType<LeaseGuardCommand.Arm>(
            GuardPolicy.GetCommand(
                Given.Replica("a").WithLease(TimeSpan.Zero).WithJob(new JobSpec.Promote(default, Given.Now))
            )
        );
        Assert.IsType<LeaseGuardCommand.Arm>(
            GuardPolicy.GetCommand(
                Given
                    .Stopped("a")
                    .WithLease(TimeSpan.Zero)
                    .WithJob(new JobSpec.StartPrimary(Given.Now, default, "starting"))
            )
        );
    }

    [Fact]
    public void Disarms_WhenPaused() =>
        Assert.Equal(
            new LeaseGuardCommand.Disarm(),
            GuardPolicy.GetCommand(Given.Primary().WithLease(TimeSpan.Zero).Paused())
        );

    [Fact]
    public void StaysArmed_WhenPauseIsKnownOnlyFromCache() =>
        Assert.Equal(
            new LeaseGuardCommand.NoChange(),
            GuardPolicy.GetCommand(Given.Primary().Paused().WithDcsUnavailable())
        );

    [Fact]
    public void DisarmRequiresNoServerProcesses_WhenPostmasterIsGone() =>
        Assert.Equal(
            new LeaseGuardCommand.Disarm(RequireNoServerProcesses: true),
            GuardPolicy.GetCommand(Given.Stopped())
        );

    [Fact]
    public void StaysArmed_WhileFencing() =>
        Assert.Equal(
            new LeaseGuardCommand.NoChange(),
            GuardPolicy.GetCommand(
                Given
                    .Primary()
                    .WithLease(TimeSpan.FromSeconds(25))
                    .WithState(s => s.With(new() { IsBeingFenced = true }))
            )
        );

    [Fact]
    public void StaysArmed_WhenPrimaryHasNoWriteAuthority() =>
        Assert.Equal(
            new LeaseGuardCommand.NoChange(),
            GuardPolicy.GetCommand(Given.Primary().WithAuthority(new WriteAuthority.None()))
        );

    [Fact]
    public void Disarms_WhenOnlyArchiverRemainsAfterHandover() =>
        Assert.Equal(
            new LeaseGuardCommand.Disarm(),
            GuardPolicy.GetCommand(
                Given
                    .Primary()
                    .WithLease(TimeSpan.Zero)
                    .WithState(s =>
                        s.With(
                            new()
                            {
                                Procedure = Given.StoppedSwitchover(
                                    new("b"),
                                    new(0x5000001),
                                    new(1),
                                    shutDownAt: Given.Now,
                                    released: true,
                                    forShutdown: false,
                                    []
                                ),
                            }
                        )
                    )
            )
        );

    [Fact]
    public void Arms_WhenServerWasRestartedAfterHandover() =>
        Assert.IsType<LeaseGuardCommand.Arm>(
            GuardPolicy.GetCommand(
                Given
                    .Primary()
                    .WithLease(TimeSpan.Zero)
                    .WithState(s =>
                        s.With(
                            new()
                            {
                                Procedure = Given.StoppedSwitchover(
                                    new("b"),
                                    new(0x5000001),
                                    new(1),
                                    shutDownAt: Given.Now - TimeSpan.FromHours(2),
                                    released: false,
                                    forShutdown: false,
                                    []
                                ),
                            }
                        )
                    )
            )
        );

    [Fact]
    public void DoesNotReset_WhileStartIsInProgress() =>
        Assert.Equal(
            new LeaseGuardCommand.NoChange(),
            GuardPolicy.GetCommand(
                WithFiredGuard(
                    Given
                        .Stopped("a")
                        .WithLeader("b")
                        .WithJob(
                            new JobSpec.StartPrimary(
                                Given.Now,
                                TimeSpan.FromSeconds(60),
                                "starting primary after failure"
                            )
                        )
                )
            )
        );

    [Fact]
    public void Resets_OnlyWhenServerIsGoneAndLockIsReleased()
    {
        Assert.Equal(
            new LeaseGuardCommand.NoChange(),
            GuardPolicy.GetCommand(Given.Stopped("a").WithLeader("b").WithGuard(g => g with { HasFired = true }))
        );
        Assert.Equal(
            new LeaseGuardCommand.NoChange(),
            GuardPolicy.GetCommand(WithFiredGuard(Given.Stopped("a").WithLeader("a")))
        );
        Assert.Equal(
            new LeaseGuardCommand.NoChange(),
            GuardPolicy.GetCommand(WithFiredGuard(Given.Stopped().WithDcsUnavailable()))
        );
        Assert.Equal(
            new LeaseGuardCommand.Reset(),
            GuardPolicy.GetCommand(WithFiredGuard(Given.Stopped("a").WithLeader("b")))
        );
        Assert.Equal(
            new LeaseGuardCommand.Reset(),
            GuardPolicy.GetCommand(WithFiredGuard(Given.Stopped().WithoutLeader()))
        );
    }

    private static Given WithFiredGuard(Given given) =>
        given.WithGuard(g => g with { HasFired = true, IsServerGone = true });
}
