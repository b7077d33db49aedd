using System.Text.Json.Nodes;
using HaAgent.Core.Settings;
using HaAgent.Postgres.PgBouncer;

namespace HaAgent.Postgres.Tests.PgBouncer;

public class PgBouncerOptionsTests
{
    [Theory]
    [InlineData("true", "")]
    [InlineData("{}", "")]
    [InlineData("""{"password": "secret"}""", ".password")]
    [InlineData("""{"address": 6432}""", ".address")]
    [InlineData("""{"address": "/run/postgresql"}""", ".address")]
    [InlineData("""{"databases_file": "databases.ini"}""", ".databases_file")]
    [InlineData("""{"address": "a", "databases": []}""", ".databases")]
    [InlineData("""{"poolers": ["/tmp/.s.PGSQL.6432"]}""", ".poolers")]
    [InlineData("""{"poolers": [{"host": "a"}]}""", ".poolers")]
    [InlineData("""{"address": "a", "pause_timeout": 0}""", ".pause_timeout")]
    [InlineData("""{"address": "a", "on_pause_timeout": "kill"}""", ".on_pause_timeout")]
    [InlineData("""{"address": "a", "authentication": {"sslmode": "on"}}""", ".authentication.sslmode")]
    public void NamesTheInvalidSetting(string section, string key)
    {
        var error = Assert.Throws<ConfigurationException>(() => Read(section));

        Assert.Equal("haagent.pgbouncer" + key, error.Setting);
        Assert.DoesNotContain("secret", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ReadsAddressesAndUnits()
    {
        var options = Read(
            """{"address": "/tmp/.s.PGSQL.7", "poolers": "a, [::1]:7, a:6432", "pause_timeout": "500ms"}"""
        );

        Assert.Equal(new PoolerAddress("/tmp", 7), options.Address);
        Assert.Equal(["a:6432", "[::1]:7"], options.Poolers!.Value.Select(address => address.ToString()));
        Assert.Equal(TimeSpan.FromMilliseconds(500), options.PauseTimeout);
    }

    private static PgBouncerOptions Read(string section) =>
        PgBouncerOptions.Read(new() { ["haagent"] = new JsonObject { ["pgbouncer"] = JsonNode.Parse(section) } })!;
}
