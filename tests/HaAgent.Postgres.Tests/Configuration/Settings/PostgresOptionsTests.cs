using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Configuration.Settings;

public class PostgresOptionsTests
{
    [Fact]
    public void AppliesDefaults()
    {
        var options = PostgresOptions.Read(PostgresTestConfig.CreateMinimal(), "demo", "a");
        Assert.Equal(
            ("127.0.0.1", 5432, "/data/a", "/data/a"),
            (options.ListenAddresses, options.Port, options.DataDirectory, options.ConfigDirectory)
        );
        Assert.Equal(("127.0.0.1", 5432), options.ConnectAddress);
        Assert.EndsWith("/pgpass", options.PassFile, StringComparison.Ordinal);
        Assert.Same(options.Superuser, options.Rewind);
    }

    [Theory]
    [InlineData("*:5433", "*", 5433)]
    [InlineData("10.0.0.1,127.0.0.1:6000", "10.0.0.1,127.0.0.1", 6000)]
    [InlineData("[::1]:5432", "::1", 5432)]
    [InlineData("db1", "db1", 5432)]
    public void ParsesListenAddresses(string listen, string addresses, int port)
    {
        var configuration = PostgresTestConfig.CreateMinimal();
        configuration["postgresql"]!["listen"] = listen;
        var options = PostgresOptions.Read(configuration, "demo", "a");
        Assert.Equal((addresses, port), (options.ListenAddresses, options.Port));
    }

    [Theory]
    [InlineData("postgresql.listen", "listen", "10.0.0.1:port")]
    [InlineData("postgresql.listen", "listen", "*,10.0.0.1:5432")]
    [InlineData("postgresql.listen", "listen", ":5432")]
    [InlineData("postgresql.listen", "listen", "")]
    [InlineData("postgresql.data_dir", "data_dir", "")]
    [InlineData("postgresql.connect_address", "connect_address", "10.0.0.1:99999")]
    [InlineData("postgresql.a 'b.command", "create_replica_methods", "a 'b")]
    public void ReportsNameOfInvalidSetting(string setting, string key, string value)
    {
        var configuration = PostgresTestConfig.CreateMinimal();
        configuration["postgresql"]![key] = value;
        var error = Assert.Throws<ConfigurationException>(() => PostgresOptions.Read(configuration, "demo", "a"));
        Assert.Equal(setting, error.Setting);
    }

    [Fact]
    public void ValidatesInitdbOptionsAndBootstrapMethod()
    {
        var configuration = PostgresTestConfig.CreateMinimal();
        configuration["bootstrap"] = new JsonObject
        {
            ["initdb"] = new JsonArray("data-checksums", new JsonObject { ["pgdata"] = "/x" }),
        };
        Assert.Contains(
            "pgdata",
            Assert.Throws<ConfigurationException>(() => PostgresOptions.Read(configuration, "demo", "a")).Message,
            StringComparison.Ordinal
        );

        configuration["bootstrap"] = new JsonObject
        {
            ["method"] = "pitr",
            ["pitr"] = new JsonObject { ["command"] = "restore '" },
        };
        Assert.Equal(
            "bootstrap.pitr.command",
            Assert.Throws<ConfigurationException>(() => PostgresOptions.Read(configuration, "demo", "a")).Setting
        );

        configuration["bootstrap"] = new JsonObject
        {
            ["initdb"] = new JsonObject { ["data-checksums"] = true, ["locale"] = "'C.UTF-8'" },
        };
        Assert.Equal(
            ["--data-checksums", "--locale=C.UTF-8"],
            PostgresOptions.Read(configuration, "demo", "a").InitDbArguments
        );
    }
}
