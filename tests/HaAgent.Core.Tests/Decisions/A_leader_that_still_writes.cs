using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Decisions;

/// <summary>
/// Tests <c>primary_race_backoff</c>, which delays the election when the lock has expired but the primary may still be
/// writing.
/// </summary>
public class A_leader_that_still_writes
{
    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(25);

    [Theory]
    [InlineData(0, false, true)] // It is too early to know whether WAL arrives.
    [InlineData(9, false, true)]
    [InlineData(10, false, false)]
    [InlineData(10, true, true)]
    [InlineData(24, true, true)]
    [InlineData(25, true, false)]
    public void Is_waited_for_one_loop_wait_and_as_long_as_WAL_arrives_to_the_end_of_the_setting(
        int lostFor,
        bool hasMoved,
        bool waits
    ) => Assert.Equal(waits, Waits(Lost(lostFor, hasMoved)));

    [Fact]
    public void Is_not_waited_for_without_the_setting() =>
        Assert.False(Waits(Lost(0, hasMoved: true).Settings(s => s with { PrimaryRaceBackoff = TimeSpan.Zero })));

    [Fact]
    public void Is_not_waited_for_by_a_replica_that_does_not_stream() =>
        Assert.False(
            Waits(
                Lost(0, hasMoved: true)
                    .With(view =>
                        view with
                        {
                            Postgres = view.Postgres with
                            {
                                Sql = (SqlReading.Answered)view.Postgres.Sql with { ReplicationState = null },
                            },
                        }
                    )
            )
        );

    [Fact]
    public void Is_not_waited_for_when_it_gave_the_key_away() =>
        Assert.False(Waits(Lost(0, hasMoved: true, byExpiry: false)));

    [Fact]
    public void Is_not_waited_for_when_an_operator_has_named_another() =>
        Assert.False(Waits(Lost(0, hasMoved: true).Requested("", "b")));

    [Fact]
    public void Is_seen_to_write_by_the_position_of_one_loop_wait_ago()
    {
        var state = After.Readings(Given.Replica());
        Assert.False(state.Wal!.HasMoved);
        Assert.False(Later(state, seconds: 5, position: 0x5000100).Wal!.HasMoved);
        Assert.True(Later(state, seconds: 10, position: 0x5000100).Wal!.HasMoved);
        Assert.False(Later(state, seconds: 10, position: 0x5000000).Wal!.HasMoved);
    }

    private static NodeState Later(NodeState state, int seconds, ulong position) =>
        After.Readings(
            Given
                .Replica()
                .With(view => view with { At = view.At + TimeSpan.FromSeconds(seconds) })
                .Running(inRecovery: true, position)
                .State(_ => state)
        );

    private static Given Lost(int lostFor, bool hasMoved, bool? byExpiry = true) =>
        Given
            .Replica()
            .Loss(byExpiry)
            .Settings(s => s with { PrimaryRaceBackoff = Backoff })
            .State(s => s.With(new() { Wal = new(Given.Now, Given.Here, hasMoved) }))
            .With(view => view with { At = view.At + TimeSpan.FromSeconds(lostFor) });

    private static bool Waits(Given given) => Decider.Decide(given).Decision.Reason.Id == ReasonId.PrimaryStillWrites;
}
