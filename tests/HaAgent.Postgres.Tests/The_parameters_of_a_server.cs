using System.Collections.Immutable;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Tests;

public class The_parameters_of_a_server
{
    private readonly List<string> _warnings = [];

    [Fact]
    public void Are_the_configured_ones_and_what_must_be_alike_is_on_its_command_line()
    {
        var parameters = Of([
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
            Assert.Contains(argument, parameters.CommandLine())
        );
        Assert.DoesNotContain(parameters.CommandLine(), argument =>
            argument.Contains("work_mem") || argument.Contains("wal_keep_size")
        );
        Assert.Empty(_warnings);
    }

    /// <summary>
    /// A controlled parameter must not fall back to another file, whose value could differ between nodes.
    /// </summary>
    [Fact]
    public void That_are_refused_are_left_out_and_those_of_the_cluster_fall_to_their_default()
    {
        var parameters = Of(
            [("max_connections", "130"), ("TimeZone", "Mars"), ("work_mem", "9MB")],
            refused: ["timezone", "max_connections"]
        );
        Assert.Equal("100", parameters.Values["max_connections"]);
        Assert.False(parameters.Values.ContainsKey("timezone"));
        Assert.Equal("9MB", parameters.Values["work_mem"]);
        Assert.Equal(2, _warnings.Count);
    }

    [Fact]
    public void Of_a_standby_are_never_below_its_primarys_also_when_one_was_refused()
    {
        var floors = new Dictionary<string, long> { ["max_connections"] = 120, ["max_worker_processes"] = 8 };
        var parameters = Of([("max_connections", "50")], floors: floors);
        Assert.Contains("--max_connections=120", parameters.CommandLine());
        Assert.Equal([KeyValuePair.Create("max_connections", "50")], parameters.Wanted);

        var refused = Of([("max_connections", "130")], refused: ["max_connections"], floors);
        Assert.Contains("--max_connections=120", refused.CommandLine());
        Assert.Empty(Of([("max_connections", "130")], floors: floors).Wanted);
    }

    [Fact]
    public void Ask_for_no_more_processes_than_a_server_can_have()
    {
        var parameters = Of([("max_connections", "262000"), ("max_worker_processes", "200")]);
        Assert.Equal(("100", "8"), (parameters.Values["max_connections"], parameters.Values["max_worker_processes"]));
        Assert.Contains(_warnings, warning =>
            warning.StartsWith(
                "postgresql parameter max_connections=262000 failed validation, defaulting to 100",
                StringComparison.Ordinal
            )
        );
    }

    [Fact]
    public void Leave_connections_to_those_who_are_no_superusers()
    {
        var parameters = Of([
            ("max_connections", "30"),
            ("superuser_reserved_connections", "20"),
            ("reserved_connections", "10"),
        ]);
        Assert.Equal("30", parameters.Values["max_connections"]);
        Assert.False(parameters.Values.ContainsKey("superuser_reserved_connections"));
        Assert.Equal(2, _warnings.Count);
        Assert.Equal(
            "20",
            Of([("max_connections", "30"), ("superuser_reserved_connections", "20")]).Values[
                "superuser_reserved_connections"
            ]
        );

        // PostgreSQL reserves three connections for superusers by default.
        Assert.False(
            Of([("max_connections", "30"), ("reserved_connections", "27")]).Values.ContainsKey("reserved_connections")
        );
        Assert.True(
            Of([("max_connections", "30"), ("reserved_connections", "26")]).Values.ContainsKey("reserved_connections")
        );
    }

    private ServerParameters Of(
        (string Name, string Value)[] configured,
        string[]? refused = null,
        Dictionary<string, long>? floors = null
    ) =>
        ServerParameters.Of(
            configured.Select(pair => KeyValuePair.Create(pair.Name, pair.Value)),
            [],
            (refused ?? []).ToImmutableHashSet(StringComparer.OrdinalIgnoreCase),
            floors ?? [],
            _warnings.Add
        );
}
