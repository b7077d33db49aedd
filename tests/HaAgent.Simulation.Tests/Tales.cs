using System.Collections.Concurrent;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Transcripts;

namespace HaAgent.Simulation.Tests;

/// <summary>Lists and runs the scenario files in a subdirectory of <c>Scenarios</c>.</summary>
internal static class Tales
{
    private static readonly ConcurrentDictionary<
        (string Directory, string Scenario),
        Lazy<IReadOnlyCollection<Deed>>
    > FirstPlays = new();

    public static TheoryData<string> In(string folder) =>
        [
            .. Directory
                .GetFiles(PathOf(folder), "*.txt")
                .Select(file => Path.GetFileNameWithoutExtension(file))
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>
    /// Runs a scenario with several seeds, which vary the delays, the WAL positions and the Raft leader.
    /// </summary>
    public static void Play(string folder, string transcript, int seeds)
    {
        _ = FirstPlay(folder, transcript);
        for (var seed = 2; seed <= Math.Min(seeds, Extent.Seeds); seed++)
        {
            PlayOnce(folder, transcript, (ulong)seed);
        }
    }

    /// <summary>Returns the decisions made in all scenarios of a directory with seed 1.</summary>
    public static IEnumerable<Deed> DecidedIn(string folder) =>
        In(folder).SelectMany(tale => FirstPlay(folder, tale.Data));

    /// <summary>Caches the run with seed 1, which both the scenario's test and the coverage test need.</summary>
    private static IReadOnlyCollection<Deed> FirstPlay(string folder, string transcript) =>
        FirstPlays.GetOrAdd((folder, transcript), _ => new(() => PlayOnce(folder, transcript, seed: 1UL))).Value;

    /// <returns>The decisions that the agents made.</returns>
    private static IReadOnlyCollection<Deed> PlayOnce(string folder, string transcript, ulong seed)
    {
        var player = PlayerOf(folder, transcript, seed);
        if (Failure(player) is { } failure)
        {
            var lastLines = string.Join('\n', Journal(folder, transcript, seed).TakeLast(60));
            Assert.Fail($"{transcript}, seed {seed}: {failure}\n{lastLines}");
        }

        return [.. player.Decided];
    }

    /// <summary>
    /// Runs a scenario again with logging. Normal runs omit the log, because formatting it takes longer than the
    /// simulation.
    /// </summary>
    public static IReadOnlyList<string> Journal(string folder, string transcript, ulong seed)
    {
        var lines = new List<string>();
        var player = PlayerOf(folder, transcript, seed);
        player.Listener = lines.Add;
        return Failure(player) is { } failure ? [.. lines, failure] : lines;
    }

    private static Player PlayerOf(string folder, string transcript, ulong seed) =>
        new(Transcript.Parse(File.ReadAllText(Path.Combine(PathOf(folder), $"{transcript}.txt"))), seed);

    /// <returns>The failure message, or null if the scenario passed.</returns>
    private static string? Failure(Player player)
    {
        try
        {
            player.Play();
            return null;
        }
        catch (TranscriptException e)
        {
            return e.Message;
        }
    }

    private static string PathOf(string folder) => Path.Combine(AppContext.BaseDirectory, "Scenarios", folder);
}
