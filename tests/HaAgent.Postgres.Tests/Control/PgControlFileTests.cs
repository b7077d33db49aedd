using System.Text.Json.Nodes;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Versions;

namespace HaAgent.Postgres.Tests.Control;

public class PgControlFileTests
{
    /// <summary>The version numbers are those that <c>pg_controldata</c> prints.</summary>
    [Theory]
    [InlineData(1300)] // PostgreSQL 13 to 16
    [InlineData(1700)]
    [InlineData(1800)]
    public void SupportsControlFileVersion(uint version) =>
        Assert.True(CapabilityTable.IsSupportedControlFileVersion(version));

    [Fact]
    public void RejectsTornFileOrUnknownVersion()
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
