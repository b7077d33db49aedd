using System.Collections.Immutable;
using HaAgent.Postgres.Configuration.Parameters;

namespace HaAgent.Postgres.Tests.Configuration.Parameters;

public class ServerParametersTests
{
    private readonly List<string> _warnings = [];

    [Fact]
    public void PassesControlledParametersOnCommandLine()
    {
        var parameters = Build([
            ("max_connections", "130"),
            ("port", "5433"),
            ("work_mem", "9MB"),
            ("wal_keep_size", "1GB"),
        ]);
        Assert.Equal(
            ("130", "9MB", "8"),
            (
                parameters.Values["max_connections"],
                parameters.Values["work_mem"],
                parameters.Values["max_worker_processes"]
            )
        );
        Assert.All(["--max_connections=130", "--port=5433", "--wal_level=replica"], argument =>
            Assert.Contains(argument, parameters.BuildCommandLine())
        );
        Assert.DoesNotContain(parameters.BuildCommandLine(), argument =>
            argument.Contains("work_mem") || argument.Contains("wal_keep_size")
        );
        Assert.Empty(_warnings);
    }

    /// <summary>
    /// A controlled parameter, such as <c>max_connections</c>, must have the same value on all nodes. If its value is
    /// rejected, the agent must set the default, because the value in an included file could differ between nodes.
    /// </summary>
    [Fact]
    public void DropsRejectedValues_AndResetsControlledParametersToDefaults()
    {
        var parameters = Build(
            [("max_connections", "130"), ("TimeZone", "Mars"), ("work_mem", "9MB")],
            rejected: ["timezone", "max_connections"]
        );
        Assert.Equal("100", parameters.Values["max_connections"]);
        Assert.False(parameters.Values.ContainsKey("timezone"));
        Assert.Equal("9MB", parameters.Values["work_mem"]);
        Assert.Equal(2, _warnings.Count);
    }

    [Fact]
    public void NeverGoesBelowPrimaryLimitsOnStandby()
    {
        var primaryLimits = new Dictionary<string, long> { ["max_connections"] = 120, ["max_worker_processes"] = 8 };
        var parameters = Build([("max_connections", "50")], primaryLimits: primaryLimits);
        Assert.Contains("--max_connections=120", parameters.BuildCommandLine());
        Assert.Equal([KeyValuePair.Create("max_connections", "50")], parameters.DeferredValues);

        var rejected = Build([("max_connections", "130")], rejected: ["max_connections"], primaryLimits);
        Assert.Contains("--max_connections=120", rejected.BuildCommandLine());
        Assert.Empty(Build([("max_connections", "130")], primaryLimits: primaryLimits).DeferredValues);
    }

    [Fact]
    public void StaysWithinMaxBackends()
    {
        var parameters = Build([("max_connections", "262000"), ("max_worker_processes", "200")]);
        Assert.Equal(("100", "8"), (parameters.Values["max_connections"], parameters.Values["max_worker_processes"]));
        Assert.Contains(_warnings, warning =>
            warning.StartsWith(
                "postgresql parameter max_connections=262000 failed validation, defaulting to 100",
                StringComparison.Ordinal
            )
        );
    }

    [Fact]
    public void LeavesConnectionsForOrdinaryUsers()
    {
        var parameters = Build([
            ("max_connections", "30"),
            ("superuser_reserved_connections", "20"),
            ("reserved_connections", "10"),
        ]);
        Assert.Equal("30", parameters.Values["max_connections"]);
        Assert.False(parameters.Values.ContainsKey("superuser_reserved_connections"));
        Assert.Equal(2, _warnings.Count);
        Assert.Equal(
            "20",
            Build([("max_connections", "30"), ("superuser_reserved_connections", "20")]).Values[
                "superuser_reserved_connections"
            ]
        );

        // PostgreSQL reserves three connections for superusers by default.
        Assert.False(
            Build([("max_connections", "30"), ("reserved_connections", "27")])
                .Values.ContainsKey("reserved_connections")
        );
        Assert.True(
            Build([("max_connections", "30"), ("reserved_connections", "26")])
                .Values.ContainsKey("reserved_connections")
        );
    }

    private ServerParameters Build(
        (string Name, string Value)[] configured,
        string[]? rejected = null,
        Dictionary<string, long>? primaryLimits = null
    ) =>
        ServerParameters.Build(
            configured.Select(pair => KeyValuePair.Create(pair.Name, pair.Value)),
            [],
            (rejected ?? []).ToImmutableHashSet(StringComparer.OrdinalIgnoreCase),
            primaryLimits ?? [],
            _warnings.Add
        );
}
