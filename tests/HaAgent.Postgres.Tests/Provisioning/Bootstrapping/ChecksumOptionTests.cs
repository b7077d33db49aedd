using System.Text.Json.Nodes;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Provisioning.Bootstrapping;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Provisioning.Bootstrapping;

public class ChecksumOptionTests
{
    [Theory]
    [InlineData("""["no-sync"]""", true)]
    [InlineData("""["no-sync", "no-data-checksums"]""", false)]
    [InlineData("""{"no-sync": true, "data-checksums": false}""", false)]
    public async Task InitdbEnablesChecksums_UnlessTheFileDeclines(string options, bool expected)
    {
        await using var a = await TestServer.OpenAsync(change: configuration =>
            configuration["bootstrap"]!["initdb"] = JsonNode.Parse(options)
        );

        TestServer.AssertSucceeded(await a.Server.InitializeAsync(TestServer.Cancellation));

        // initdb leaves wal_log_hints off.
        Assert.Equal(expected, (await a.Server.ReadControlAsync(TestServer.Cancellation))!.HasChecksumsOrWalLogHints);
    }

    [Theory]
    [InlineData(170000, "--no-data-checksums", "")]
    [InlineData(180000, "--no-data-checksums", "--no-data-checksums")]
    [InlineData(180000, "--data-checksums=off", "--no-data-checksums")]
    [InlineData(170000, "--no-data-checksums=false", "--data-checksums")]
    [InlineData(170000, "--data-checksums=maybe", "--data-checksums --data-checksums=maybe")]
    public void PassesTheChoiceInTheFormOfTheVersion(int version, string argument, string expected) =>
        Assert.Equal(expected, string.Join(' ', ChecksumOption.ApplyTo([argument], new PostgresVersion(version))));
}
