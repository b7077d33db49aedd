using System.Collections.Immutable;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Configuration.Settings;

public class EffectiveConfigurationFuzzTests
{
    private static readonly PostgresOptions Local = PostgresOptions.Read(
        PostgresTestConfig.CreateMinimal(),
        "demo",
        "a"
    );

    private static readonly ParameterCatalog Catalog = ParameterCatalog.FromServer([
        new("work_mem", "integer", "kB", "64", "2147483647", [], "user"),
        new("vacuum_cost_delay", "real", "ms", "0", "100", [], "user"),
        new("wal_compression", "enum", null, null, null, ["pglz", "on", "off"], "superuser"),
        new("fsync", "bool", null, null, null, [], "sighup"),
        new("block_size", "integer", null, "8192", "8192", [], "internal"),
        new("ext.max", "integer", null, "1", "9", [], "user"),
        new("ext.log_level", "enum", null, null, null, ["debug2", "log"], "user"),
        .. EffectivePostgresql
            .ControlledParameters.Concat([
                "archive_command",
                "unix_socket_directories",
                "data_directory",
                "hot_standby_feedback",
            ])
            .Select(name => new ParameterRow(name, "string", null, null, null, [], "postmaster")),
    ]);

    [Theory]
    [InlineData("work_mem", "banana", "must be a number from 64 to 2147483647 (kB)")]
    [InlineData("work_mem", "1kB", "must be a number from 64 to 2147483647 (kB)")]
    [InlineData("wal_compression", "zip", "must be one of: pglz, on, off")]
    [InlineData("fsync", "maybe", "must be on or off")]
    [InlineData("block_size", "8192", "is read-only")]
    [InlineData("wrok_mem", "1MB", "is not a parameter of this PostgreSQL version")]
    [InlineData("ext.max", "10", "must be a number from 1 to 9")]
    [InlineData("ext.log_level", "debug", null)]
    [InlineData("ext.other", "x", null)]
    [InlineData("standby_mode", "on", null)]
    [InlineData("WORK_MEM", "1GB", null)]
    public void DescribesAllowedValues(string name, string value, string? requirement) =>
        Assert.Equal(requirement, Catalog.Check(name, value));

    [Fact]
    public void WritesEveryAcceptedParameterUnchanged() => Fuzz.Check(DynamicConfigGen.Document, json =>
        {
            var lastGood = DynamicDocument.Parse(DynamicConfigGen.Good);
            var document = CheckedConfig.Validate(DynamicDocument.Parse(json)!, lastGood, Catalog).Document;

            var configuration = PostgresEffectiveConfiguration.Build(Local, document);

            Assert.All(configuration.Warnings, warning =>
                Assert.DoesNotMatch("failed validation|is neither an option", warning)
            );
            Assert.DoesNotContain(
                '\0',
                configuration.GetToolPath("postgres") + configuration.ConnUrl + configuration.CustomConf
            );
            AssertConfFileRoundTrips(configuration, isPrimary: true);
            AssertConfFileRoundTrips(configuration, isPrimary: false);
            if (StandbyCluster.Read(document) is { Address.Length: > 0 } standby)
            {
                Assert.All(standby.Address.Split(','), host =>
                    Assert.True(UpstreamAddress.TryParse("postgres://" + host, out _), host)
                );
            }
        });

    private static void AssertConfFileRoundTrips(PostgresEffectiveConfiguration configuration, bool isPrimary)
    {
        var parameters = ServerParameters.Build(
            Catalog.SanitizeAll(configuration.GetParameters(isPrimary), Assert.Fail),
            configuration.RecoveryConf,
            ImmutableHashSet<string>.Empty,
            ImmutableDictionary<string, long>.Empty,
            _ => { }
        );

        var text = PostgresConfFile.Render(include: null, parameters.Values, parameters.Recovery);

        Assert.DoesNotContain('\0', text + string.Concat(configuration.GetHbaLines(isPrimary) ?? []));
        Assert.Equal(
            parameters.Values.Values.Concat(parameters.Recovery.Values),
            ConfReader.Parse("postgresql.conf", text).Select(setting => setting.Value)
        );
    }
}
