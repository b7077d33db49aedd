using System.Text.RegularExpressions;

namespace HaAgent.Architecture.Tests;

/// <summary>The folders of HaAgent.Core, from the ground up: each knows only those before it in this list. docs/adr/0019 says why.</summary>
public partial class Rooms
{
    private static readonly string[] Order =
    [
        "Model",
        "Pump",
        "Settings",
        "Cluster",
        "Server",
        "Leadership",
        "Election",
        "Replication",
        "Node",
        "Operations",
        "Rules",
        "Upkeep",
        "Effects",
        "Loop",
    ];

    [Fact]
    public void Of_the_core_know_only_what_lies_below_them()
    {
        var core = Path.Combine(Repository.Root, "src/HaAgent.Core");
        var upwards = Repository
            .Sources("src/HaAgent.Core")
            .SelectMany(file =>
            {
                var own = Path.GetRelativePath(core, file);
                return Names()
                    .Matches(File.ReadAllText(file))
                    .Select(match => match.Groups["room"].Value)
                    .Distinct()
                    .Where(room => Array.IndexOf(Order, room) > Array.IndexOf(Order, own.Split('/')[0]))
                    .Select(room => $"{own} knows {room}");
            });
        Assert.Empty(upwards);
    }

    [Fact]
    public void Of_the_core_are_all_in_the_plan() =>
        Assert.Empty(
            Directory
                .EnumerateDirectories(Path.Combine(Repository.Root, "src/HaAgent.Core"))
                .Select(Path.GetFileName)
                .Except([.. Order, "bin", "obj"])
        );

    /// <summary>A using, or a type with its room before it, such as <c>Server.JobSpec</c>.</summary>
    [GeneratedRegex(@"HaAgent\.Core\.(?<room>\w+)|(?<![\w.])(?<room>[A-Z]\w+)\.[A-Z]")]
    private static partial Regex Names();
}
