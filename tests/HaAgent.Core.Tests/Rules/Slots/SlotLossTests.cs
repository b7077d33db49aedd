using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Server;
using HaAgent.Core.Tests.Rules.Examples;
using HaAgent.Model.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Slots;

/// <summary>Tests that an optional handover loses no replication slot.</summary>
public class SlotLossTests
{
    [Theory]
    [InlineData("", false)]
    [InlineData("b", false)]
    [InlineData("b,c", true)]
    public void HandsOverAfterCrashOrHang_OnlyIfEveryCandidateHasTheSlot(string holders, bool expected)
    {
        var crashed = Crashed(holders.Split(','));
        Assert.Equal(expected, Releases(crashed));
        Assert.Equal(expected, Releases(crashed.WithState(s => s.Apply(new StepDownStarted(Given.Now)))));
    }

    [Fact]
    public void FailsOver_WhenHangKeepsReturning()
    {
        var hung = Crashed().WithState(s => s.Apply(new StepDownStarted(Given.Now)));
        Assert.True(Releases(hung.WithState(s => s.Apply(new HungServerFenced(Given.Now, Recurrences: 2)))));
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(5, true)]
    public void FailsOver_OnlyAfterManyCrashes(int crashes, bool expected) =>
        Assert.Equal(expected, Releases(Crashed().WithState(s => s.With(new() { EarlyCrashCount = crashes }))));

    [Fact]
    public void ReplicaPublishesOnlySlotsThatCouldServeTheirConsumers()
    {
        var physical = new SlotReading("", true, false, new(100), default, false, null, null, IsLost: false);
        var failover = physical with { IsPhysical = false, IsFailover = true, ConfirmedFlush = new(100) };
        var replica = Given
            .Replica()
            .WithCluster(c =>
                c with
                {
                    Status = c.Status with { Slots = c.Status.Slots.Add("barman", new(100)).Add("ahead", new(99)) },
                }
            )
            .WithSlots(
                physical with
                {
                    Name = "barman",
                },
                physical with
                {
                    Name = "ahead",
                },
                physical with
                {
                    Name = "local",
                },
                failover with
                {
                    Name = "left_over",
                },
                failover with
                {
                    Name = "synchronized",
                    IsSynchronized = true,
                }
            );
        Assert.Equal(["barman", "synchronized"], SlotCopies.GetPublished(replica));
    }

    private static Given Crashed(params string[] holders) =>
        CrashHandoverExamples
            .Covered()
            .WithSlotsOnDisk("b", "c", "cdc")
            .WithCluster(c =>
                c with
                {
                    Members =
                    [
                        .. c.Members.Select(m =>
                            m with
                            {
                                RunsHaAgent = true,
                                Slots = holders.Contains(m.Name.Value) ? ["cdc"] : [],
                            }
                        ),
                    ],
                }
            );

    private static bool Releases(NodeView view) => Decider.Decide(view).Decision is Decision.ReleaseLock;
}
