using System.Text.Json.Nodes;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Tests;

public class A_control_file
{
    /// <summary>The version numbers are those that <c>pg_controldata</c> prints.</summary>
    [Theory]
    [InlineData(1300)] // PostgreSQL 13 to 16
    [InlineData(1700)]
    [InlineData(1800)]
    public void Has_a_number_of_its_own_in_some_versions(uint version) =>
        Assert.True(CapabilityTable.KnowsControlFile(version));

    [Fact]
    public void That_is_torn_or_of_another_version_is_not_believed()
    {
        var bytes = new byte[8192];
        Assert.Null(PgControlFile.TryParse(bytes, out var problem));
        Assert.Contains("version 0", problem, StringComparison.Ordinal);
        BitConverter.TryWriteBytes(bytes.AsSpan(8), 1300u);
        BitConverter.TryWriteBytes(bytes.AsSpan(16), 6u);
        Assert.Null(PgControlFile.TryParse(bytes, out problem));
        Assert.Contains("checksum", problem, StringComparison.Ordinal);
        Assert.Null(PgControlFile.TryParse(bytes.AsSpan(0, 100), out _));
    }
}
