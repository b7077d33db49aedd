using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>
/// Tests <c>primary_race_backoff</c>, which delays the election when the lock has expired but the primary may still be
/// writing.
/// </summary>
public class PrimaryRaceBackoffRuleTests
{
    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(25);

    [Theory]
    [InlineData(0, false, true)] // It is too early to know whether WAL is still arriving.
    [InlineData(9, false, true)]
    [InlineData(10, false, false)]
    [InlineData(10, true, true)]
    [InlineData(24, true, true)]
    [InlineData(25, true, false)]
    public void WaitsOneLoopWait_ThenOnlyWhileWalArrives(int secondsSinceLoss, bool hasWalAdvanced, bool waits) =>
        Assert.Equal(waits, IsWaiting(AfterLeaderLoss(secondsSinceLoss, hasWalAdvanced)));

    [Fact]
    public void DoesNotWait_WhenBackoffIsZero() =>
        Assert.False(
            IsWaiting(
                AfterLeaderLoss(0, hasWalAdvanced: true)
                    .WithSettings(s => s with { PrimaryRaceBackoff = TimeSpan.Zero })
            )
        );

    [Fact]
    public void DoesNotWait_WhenReplicaIsNotStreaming() =>
        Assert.False(
            IsWaiting(
                AfterLeaderLoss(0, hasWalAdvanced: true)
                    .With(view =>
                        view with
                        {
                            Postgres = view.Postgres with
                            {
                                Sql = (SqlReading.Answered)view.Postgres.Sql with
                                {
                                    ReplicationState = ReplicationState.None,
                                },
                            },
                        }
                    )
            )
        );

    [Fact]
    public void DoesNotWait_WhenLeaderReleasedTheLock() =>
        Assert.False(IsWaiting(AfterLeaderLoss(0, hasWalAdvanced: true, LockEndCause.Released)));

    [Fact]
    public void DoesNotWait_WhenRequestNamesACandidate() =>
        Assert.False(IsWaiting(AfterLeaderLoss(0, hasWalAdvanced: true).WithFailoverRequest("", "b")));

    [Fact]
    public void DetectsWalMovement_AfterOneLoopWait()
    {
        var state = StateAfter.Readings(Given.Replica());
        Assert.False(state.WalProgress!.HasAdvanced);
        Assert.False(ObserveLater(state, seconds: 5, position: 0x5000100).WalProgress!.HasAdvanced);
        Assert.True(ObserveLater(state, seconds: 10, position: 0x5000100).WalProgress!.HasAdvanced);
        Assert.False(ObserveLater(state, seconds: 10, position: 0x5000000).WalProgress!.HasAdvanced);
    }

    private static NodeState ObserveLater(NodeState state, int seconds, ulong position) =>
        StateAfter.Readings(
            Given
                .Replica()
                .With(view => view with { At = view.At + TimeSpan.FromSeconds(seconds) })
                .Running(inRecovery: true, position)
                .WithState(_ => state)
        );

    private static Given AfterLeaderLoss(
        int secondsSinceLoss,
        bool hasWalAdvanced,
        LockEndCause cause = LockEndCause.Expired
    ) =>
        Given
            .Replica()
            .WithLeaderLost(cause)
            .WithSettings(s => s with { PrimaryRaceBackoff = Backoff })
            .WithState(s => s.With(new() { WalProgress = new(Given.Now, Given.DefaultLsn, hasWalAdvanced) }))
            .With(view => view with { At = view.At + TimeSpan.FromSeconds(secondsSinceLoss) });

    private static bool IsWaiting(Given given) =>
        Decider.Decide(given).Decision.Reason.Id == ReasonId.PrimaryRaceBackoff;
}
