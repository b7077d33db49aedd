using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class ReadingCacheTests
{
    [Theory]
    [InlineData("b", false)]
    [InlineData("c", true)]
    public void ComparesSynchronizedStandbySlotsByValue(string slot, bool isChange)
    {
        Assert.Equal(isChange, ReadingCache.IsSignificantChange(Read("b"), Read(slot)));

        static PostgresReading Read(string name) =>
            PostgresReading.NotProbed with
            {
                Sql = new SqlReading.Answered
                {
                    QueriedAt = new(1),
                    InRecovery = false,
                    SynchronizedStandbySlots = [name],
                },
            };
    }

    [Fact]
    public void IgnoresChange_WhenOnlyTimesOrLsnsDiffer()
    {
        var answered = new SqlReading.Answered
        {
            QueriedAt = new(1),
            InRecovery = true,
            Replayed = new(100),
        };
        var before = PostgresReading.NotProbed with { Process = new ServerProcess.Running(1, new(0)), Sql = answered };

        Assert.False(
            ReadingCache.IsSignificantChange(
                before,
                before with
                {
                    Sql = answered with { QueriedAt = new(2), Replayed = new(200) },
                }
            )
        );
        Assert.False(
            ReadingCache.IsSignificantChange(
                before with
                {
                    Sql = new SqlReading.Unknown("a"),
                },
                before with
                {
                    Sql = new SqlReading.Unknown("b"),
                }
            )
        );
        Assert.True(
            ReadingCache.IsSignificantChange(before, before with { Sql = answered with { InRecovery = false } })
        );
        Assert.True(ReadingCache.IsSignificantChange(before, before with { Sql = new SqlReading.Unknown("") }));
        Assert.True(ReadingCache.IsSignificantChange(before, before with { Process = new ServerProcess.None() }));
        Assert.True(
            ReadingCache.IsSignificantChange(
                before,
                before with
                {
                    Sql = answered with
                    {
                        WalSenders =
                        [
                            new(1, "u", "b", null, WalSenderState.Streaming, WalSenderSyncState.Async, 0, Lsn.Unknown),
                        ],
                    },
                }
            )
        );
    }

    [Fact]
    public void IgnoresOlderResultsAndResultsOfExitedServer()
    {
        var cache = new ReadingCache();
        cache.UpdateSql(new SqlReading.Answered { QueriedAt = new(1), InRecovery = true }, 150000);
        Assert.IsType<SqlReading.Unknown>(cache.Latest.Sql);
        cache.Update(reading => reading with { Process = new ServerProcess.Running(1, new(0)) });
        cache.UpdateSql(new SqlReading.Answered { QueriedAt = new(5), InRecovery = false }, 150000);
        cache.UpdateSql(new SqlReading.Answered { QueriedAt = new(3), InRecovery = true }, 150000);
        Assert.False(cache.Latest.InRecovery);
    }
}
