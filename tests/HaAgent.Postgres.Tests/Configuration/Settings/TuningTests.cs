using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Configuration.Settings;

public class TuningTests
{
    private const long Megabyte = 1 << 20;

    [Theory]
    [InlineData(64, 1024, "16MB 48MB 16MB 4MB 256MB")]
    [InlineData(24 * 1024, 50 * 1024, "6144MB 18432MB 1536MB 30MB 5120MB")]
    [InlineData(1024 * 1024, 4096 * 1024, "262144MB 786432MB 2048MB 256MB 16384MB")]
    public void FollowsTheSizeWithinLimits(long memory, long walSpace, string expected)
    {
        string[] names = ["shared_buffers", "effective_cache_size", "maintenance_work_mem", "work_mem", "max_wal_size"];
        var configured = new Dictionary<string, string> { ["max_connections"] = "200" };

        var derived = new Tuning(memory * Megabyte, walSpace * Megabyte).GetParameters(configured);

        Assert.Equal(expected, string.Join(' ', names.Select(name => derived[name])));
    }

    [Fact]
    public void YieldsToDynamicAndLocalParameters()
    {
        var local = CreateLocal("8GB");
        local["postgresql"]!["parameters"] = new JsonObject { ["WORK_MEM"] = "7MB" };

        var parameters = GetParameters(local, new() { ["effective_cache_size"] = "1GB" });

        Assert.Equal(
            ("2048MB", "1GB", "7MB"),
            (parameters["shared_buffers"], parameters["effective_cache_size"], parameters["work_mem"])
        );
    }

    [Theory]
    [InlineData("off", null)]
    [InlineData("on", "1min")]
    [InlineData("always", "1min")]
    public void LimitsTheDelayOfTheArchive_IfThereIsOne(string mode, string? expected) =>
        Assert.Equal(
            expected,
            GetParameters(CreateLocal("0"), new() { ["archive_mode"] = mode }).GetValueOrDefault("archive_timeout")
        );

    [Fact]
    public void LeavesMaxWalSize_WhenTheSegmentsHaveAnotherSize()
    {
        var local = CreateLocal("1GB");
        Assert.Contains("max_wal_size", GetParameters(local, []));

        local["bootstrap"] = new JsonObject { ["initdb"] = new JsonArray(new JsonObject { ["wal-segsize"] = 1024 }) };
        Assert.DoesNotContain("max_wal_size", GetParameters(local, []));
    }

    [Fact]
    public void DerivesNothingByDefault() =>
        Assert.DoesNotContain("shared_buffers", GetParameters(PostgresTestConfig.CreateMinimal(), []));

    [Fact]
    public void RejectsMemoryWithoutAUnit() =>
        Assert.Throws<ConfigurationException>(() => GetParameters(CreateLocal("4096"), []));

    private static JsonObject CreateLocal(string memory)
    {
        var local = PostgresTestConfig.CreateMinimal();
        local["haagent"] = new JsonObject
        {
            ["tuning"] = new JsonObject { ["enabled"] = true, ["memory"] = memory },
        };
        return local;
    }

    private static IReadOnlyDictionary<string, string> GetParameters(JsonObject local, JsonObject dynamic) =>
        PostgresEffectiveConfiguration
            .Build(
                PostgresOptions.Read(local, "demo", "a"),
                new JsonObject { ["postgresql"] = new JsonObject { ["parameters"] = dynamic } }
            )
            .GetParameters(isPrimary: true);
}
