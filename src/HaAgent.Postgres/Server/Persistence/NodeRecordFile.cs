using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Monitoring;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Server.Persistence;

/// <summary>
/// Keeps the <see cref="NodeRecord"/>, the state that this node must remember across restarts, in a JSON file next to
/// the data directory.
/// </summary>
/// <remarks>
/// All I/O on the file runs on a thread that only this class uses. Saves therefore happen in the order of the calls,
/// and a slow <c>fsync</c> does not delay the agent's polls of the data directory. A hung disk blocks neither the
/// caller nor the exit of the agent.
/// </remarks>
public sealed class NodeRecordFile : INodeRecordFile, IDisposable
{
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(5);

    private readonly SidecarFile _file;
    private readonly string _cluster;
    private readonly DiskThread _disk;
    private readonly TimeProvider _clock;
    private NodeRecordReading _atStartup = new NodeRecordReading.Absent();

    private NodeRecordFile(PostgresOptions options, string cluster, TimeProvider clock)
    {
        _file = new SidecarFile(options, NodeRecordFormat.FileName);
        _cluster = cluster;
        _disk = new DiskThread(clock);
        _clock = clock;
    }

    /// <summary>The file, if a later version has written it. No save then succeeds.</summary>
    public NewerRecord? Newer => (_atStartup as NodeRecordReading.TooNew)?.Newer;

    /// <summary>
    /// Creates the instance and loads the record that <see cref="Read"/> returns. If the file is corrupt or unreadable,
    /// the error is logged, and the record has only <see cref="NodeRecord.WasUnreadable"/> set.
    /// </summary>
    /// <param name="cluster">
    /// The namespace and scope, as in <c>/service/demo/</c>. The record of another cluster counts as absent.
    /// </param>
    public static async Task<NodeRecordFile> OpenAsync(
        PostgresOptions options,
        string cluster,
        TimeProvider clock,
        ILogger log
    )
    {
        var file = new NodeRecordFile(options, cluster, clock);
        file._atStartup = await file.LoadAsync().ConfigureAwait(false);
        if (file._atStartup is NodeRecordReading.Damaged(var problem))
        {
            PgLog.NodeRecordUnreadable(log, file._file.Location, problem);
        }

        return file;
    }

    /// <summary>Reads the saved record without opening the file for saves. Blocks on the disk.</summary>
    public static NodeRecordReading Inspect(PostgresOptions options, string cluster) =>
        ReadFile(new SidecarFile(options, NodeRecordFormat.FileName), cluster);

    public NodeRecord? Read() =>
        _atStartup switch
        {
            NodeRecordReading.Found found => found.Record,
            NodeRecordReading.Absent or NodeRecordReading.OfOtherCluster => null,
            NodeRecordReading.Damaged or NodeRecordReading.TooNew => new NodeRecord { WasUnreadable = true },
        };

    public async Task<StepResult> SaveAsync(NodeRecord record, CancellationToken cancellationToken)
    {
        var started = Instant.Now(_clock);
        try
        {
            await _disk.RunAsync(() => Write(record), DiskTimeout).WaitAsync(cancellationToken).ConfigureAwait(false);
            return StepResult.Ok(Instant.Now(_clock) - started);
        }
        catch (Exception e) when (IsDiskError(e) || e is OperationCanceledException or ObjectDisposedException)
        {
            return StepResult.Failed($"could not write {_file.Location}: {e.Message}", Instant.Now(_clock) - started);
        }
    }

    public void Dispose() => _disk.Dispose();

    private static bool IsDiskError(Exception e) => e is IOException or UnauthorizedAccessException or TimeoutException;

    private async Task<NodeRecordReading> LoadAsync()
    {
        try
        {
            return await _disk.RunAsync(() => ReadFile(_file, _cluster), DiskTimeout).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            return new NodeRecordReading.Damaged(e.Message);
        }
    }

    private void Write(NodeRecord record)
    {
        // A file that could not be read at the start may be too new as well.
        if (ReadFile(_file, _cluster) is NodeRecordReading.TooNew(var newer))
        {
            throw new IOException(newer.Message);
        }

        _file.Write(NodeRecordFormat.Write(record, _cluster));
    }

    private static NodeRecordReading ReadFile(SidecarFile file, string cluster)
    {
        try
        {
            // The description examines the data directory, whose disk may fail while the record is intact.
            var reading = NodeRecordFormat.Read(file.Read(), cluster, file.Location);
            return reading is NodeRecordReading.TooNew(var newer)
                ? new NodeRecordReading.TooNew(newer with { Location = file.Description })
                : reading;
        }
        catch (Exception e) when (IsDiskError(e))
        {
            return new NodeRecordReading.Damaged(e.Message);
        }
    }
}
