using System.Collections.Concurrent;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Transcripts;

namespace HaAgent.Simulation.Tests;

/// <summary>Folders of transcripts, and how they are played.</summary>
internal static class Tales
{
    private static readonly ConcurrentDictionary<
        (string Folder, string Transcript),
        Lazy<IReadOnlyCollection<Deed>>
    > FirstPlays = new();

    public static TheoryData<string> In(string folder) =>
        [
            .. Directory
                .GetFiles(PathOf(folder), "*.txt")
                .Select(file => Path.GetFileNameWithoutExtension(file))
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Under several seeds: the same tale with other delays, other positions, another etcd leader.</summary>
    public static void Play(string folder, string transcript, int seeds)
    {
        _ = FirstPlay(folder, transcript);
        for (var seed = 2; seed <= Math.Min(seeds, Extent.Seeds); seed++)
        {
            PlayOnce(folder, transcript, (ulong)seed);
        }
    }

    /// <summary>What is decided in the tales of a folder, each under its first seed.</summary>
    public static IEnumerable<Deed> DecidedIn(string folder) =>
        In(folder).SelectMany(tale => FirstPlay(folder, tale.Data));

    /// <summary>Played once, whoever asks first: the test of the tale, or the one that collects the decisions of all.</summary>
    private static IReadOnlyCollection<Deed> FirstPlay(string folder, string transcript) =>
        FirstPlays.GetOrAdd((folder, transcript), _ => new(() => PlayOnce(folder, transcript, seed: 1UL))).Value;

    /// <returns>What was decided.</returns>
    private static IReadOnlyCollection<Deed> PlayOnce(string folder, string transcript, ulong seed)
    {
        var player = PlayerOf(folder, transcript, seed);
        if (Failure(player) is { } failure)
        {
            Assert.Fail(
                $"{transcript}, seed {seed}: {failure}\n{string.Join('\n', Journal(folder, transcript, seed).TakeLast(60))}"
            );
        }

        return [.. player.Decided];
    }

    /// <summary>The lines cost more time than the tale. So it is played again for them, and the seed makes it the same.</summary>
    public static IReadOnlyList<string> Journal(string folder, string transcript, ulong seed)
    {
        var lines = new List<string>();
        var player = PlayerOf(folder, transcript, seed);
        player.Listener = lines.Add;
        return Failure(player) is { } failure ? [.. lines, failure] : lines;
    }

    private static Player PlayerOf(string folder, string transcript, ulong seed) =>
        new(Transcript.Parse(File.ReadAllText(Path.Combine(PathOf(folder), $"{transcript}.txt"))), seed);

    /// <returns>Null: the tale has ended well.</returns>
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

    private static string PathOf(string folder) => Path.Combine(AppContext.BaseDirectory, folder);
}
