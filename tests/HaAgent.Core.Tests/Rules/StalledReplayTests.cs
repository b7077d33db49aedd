using HaAgent.Core.Node;
using HaAgent.Core.State.Repair;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>
/// Tests a replica whose leader has a different timeline with the same ID. The replica connects, fails to apply the
/// WAL, disconnects, and tries again. The lack of replay progress must trigger a divergence check.
/// </summary>
public class StalledReplayTests
{
    private const ulong DefaultLsn = 0x5000000;

    [Theory]
    [InlineData(0ul, RewindState.CheckDue)] // Replay makes no progress.
    [InlineData(8ul, RewindState.Idle)] // Replay progresses, so only the network is unreliable.
    public void SchedulesDivergenceCheck_WhenReplayStalls(ulong bytesPerSecond, RewindState expected)
    {
        NodeView view = Given.Replica();
        var state = view.State;
        for (var second = 0; second < 30; second += 3)
        {
            var replayed = new Lsn(DefaultLsn + (bytesPerSecond * (ulong)second));
            state = StateAfter.Readings(
                view with
                {
                    At = view.At + TimeSpan.FromSeconds(second),
                    State = state,
                    Postgres = view.Postgres with
                    {
                        Sql = (SqlReading.Answered)view.Postgres.Sql with
                        {
                            QueriedAt = view.At + TimeSpan.FromSeconds(second),
                            Replayed = replayed,
                            Received = new(DefaultLsn + 0x1000),
                            LatestEnd = new(DefaultLsn + 0x1000),
                            ReplicationState = second % 2 == 0 ? ReplicationState.None : ReplicationState.Streaming,
                        },
                    },
                }
            );
        }

        Assert.Equal(expected, state.Divergence.State);
    }
}
