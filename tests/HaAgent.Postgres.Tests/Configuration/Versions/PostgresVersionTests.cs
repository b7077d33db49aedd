using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Tests.Configuration.Versions;

public class PostgresVersionTests
{
    [Theory]
    [InlineData("postgres (PostgreSQL) 15.20 (Debian 15.20-0+deb12u1)\n", 150020)]
    [InlineData("postgres (PostgreSQL) 18beta1", 180000)]
    [InlineData("17\n", 170000)]
    public void ParsesVersionOutput(string text, int number)
    {
        Assert.True(PostgresVersion.TryParse(text, out var version));
        Assert.Equal(number, version.Number);
    }

    [Fact]
    public void ReportsCapabilitiesByMajorVersion()
    {
        Assert.False(new PostgresVersion(140011).Has(PostgresCapability.RewindConfigFile));
        Assert.True(new PostgresVersion(150000).Has(PostgresCapability.RewindConfigFile));
        Assert.False(new PostgresVersion(160001).Has(PostgresCapability.PromoteTriggerFile));
        Assert.All(Enum.GetValues<PostgresCapability>(), capability =>
            Assert.False(PostgresVersion.Unknown.Has(capability))
        );
        Assert.All(Enum.GetValues<PostgresCapability>(), capability =>
            Assert.Contains(CapabilityTable.Rows, row => row.Capability == capability)
        );
        Assert.True(new PostgresVersion(990000).Has(PostgresCapability.RewindConfigFile));
        Assert.False(PostgresVersion.TryParse("nothing", out _));
    }
}
