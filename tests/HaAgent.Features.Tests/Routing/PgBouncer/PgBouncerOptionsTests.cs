using System.Text.Json.Nodes;
using HaAgent.Features.Routing.PgBouncer;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Tests.Routing.PgBouncer;

public class PgBouncerOptionsTests
{
    [Theory]
    [InlineData("true", "")]
    [InlineData("{}", "")]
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

        Assert.Equal(new SqlAddress("/tmp", 7), options.Address);
        Assert.Equal(["a:6432", "[::1]:7"], options.Poolers!.Value.Select(address => address.ToString()));
        Assert.Equal(TimeSpan.FromMilliseconds(500), options.PauseTimeout);
    }

    [Theory]
    [InlineData("127.0.0.1:6432")]
    [InlineData("[::1]:6432")]
    [InlineData("localhost:6432")]
    public void RejectsLoopbackPooler_UnlessTheMembersShareOneHost(string pooler)
    {
        var section = $$"""{"poolers": ["10.0.0.2", "{{pooler}}"]}""";

        var error = Assert.Throws<ConfigurationException>(() => Read(section, connectAddress: "10.0.0.1:5432"));

        Assert.Contains($"lists {pooler}", error.Message, StringComparison.Ordinal);
        Assert.Equal(2, Read(section).Poolers!.Value.Length);
    }

    private static PgBouncerOptions Read(string section, string connectAddress = "127.0.0.1:5432") =>
        PgBouncerOptions.Read(
            new()
            {
                ["postgresql"] = new JsonObject { ["connect_address"] = connectAddress },
                ["haagent"] = new JsonObject { ["pgbouncer"] = JsonNode.Parse(section) },
            }
        )!;
}
