using System.Collections.Immutable;
using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Model.Formats;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Persistence;

namespace HaAgent;

/// <summary>Finds the state files that a later version has left on this host.</summary>
/// <remarks>
/// One search at the start suffices, because only one agent at a time uses a data directory. The class of each file
/// checks the version again before it changes or deletes anything.
/// </remarks>
internal static class NewerFiles
{
    /// <summary>A hung disk must not delay the renewal of an inherited lease.</summary>
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(1);

    public static async Task<ImmutableArray<NewerRecord>> FindAsync(
        PostgresOptions options,
        NodeRecordFile record,
        PromiseFile promise,
        TimeProvider clock
    )
    {
        using var disk = new DiskThread(clock);
        var others = await disk.TryRunAsync(() => FindOthers(options.DataDirectory, promise), DiskTimeout) ?? [];
        return [.. others.Prepend(record.Newer).OfType<NewerRecord>()];
    }

    // A creation marker of a later version makes the data directory unusable, so it needs no entry.
    private static List<NewerRecord?> FindOthers(string dataDirectory, PromiseFile promise) =>
        [
            promise.FindNewerVersion(),
            .. KeptCopy.FindAll(dataDirectory).Select(copy => copy.Newer),
            .. from generation in WorkDirectories.FindGenerations(dataDirectory)
            select WorkDirectories.FindNewerVersion(dataDirectory, generation),
        ];
}
