using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Server.Control;

/// <summary>
/// Runs <c>pg_controldata</c> for the fields of the control file whose offsets depend on the version. The others come
/// from <see cref="PgControlFile"/>.
/// </summary>
internal sealed class PgControlData(
    ProcessRunner runner,
    Func<PostgresEffectiveConfiguration> configuration,
    string dataDirectory,
    string? binDirectory = null
)
{
    private const string ChecksumVersionLabel = "Data page checksum version";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Returns the values that <c>pg_controldata</c> prints, keyed by label. The result is empty if the tool fails.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, string>> ReadAsync(CancellationToken cancellationToken)
    {
        var command = new Command(
            configuration().GetToolPath("pg_controldata", binDirectory),
            ["--pgdata", dataDirectory]
        );
        var result = await runner.RunAsync(command, Timeout, cancellationToken);
        return result.Succeeded ? Parse(result.Output) : new Dictionary<string, string>();
    }

    /// <summary>
    /// Returns the primary's values of limits such as <c>max_connections</c>, as recorded in the local control file. A
    /// standby's settings must be at least as high. Limits that cannot be read are omitted.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, long>> ReadPrimaryLimitsAsync(CancellationToken cancellationToken)
    {
        var values = await ReadAsync(cancellationToken);
        var limits = new Dictionary<string, long>(StringComparer.OrdinalIgnoreCase);
        foreach (var name in ControlledParameters.HotStandbySensitive)
        {
            var label = name switch
            {
                "max_prepared_transactions" => "max_prepared_xacts setting",
                "max_locks_per_transaction" => "max_locks_per_xact setting",
                _ => name + " setting",
            };
            if (Digits.TryParse(values.GetValueOrDefault(label), out long limit))
            {
                limits[name] = limit;
            }
        }

        return limits;
    }

    /// <summary>Returns the primary's limits that are higher than those in <paramref name="parameters"/>.</summary>
    public async Task<List<KeyValuePair<string, long>>> ReadHigherLimitsAsync(
        IReadOnlyDictionary<string, string> parameters,
        CancellationToken cancellationToken
    )
    {
        var limits = await ReadPrimaryLimitsAsync(cancellationToken);
        return [.. limits.Where(limit => limit.Value > ValueParsers.ParseInteger(parameters[limit.Key]))];
    }

    /// <summary>
    /// Returns the state and the WAL positions from the control file, or null if that file cannot be read.
    /// </summary>
    public async Task<ControlFacts?> ReadFactsAsync(CancellationToken cancellationToken)
    {
        var file = await TaskWait.TryReadAsync(() => PgControlFile.Read(dataDirectory), Timeout, cancellationToken);
        var values = await ReadAsync(cancellationToken);
        if (file is null || values.Count == 0)
        {
            return null;
        }

        var (finalPosition, end) =
            file.State == ControlState.ShutDown
                ? await TaskWait.TryReadAsync(() => ReadShutdownPositions(file), Timeout, cancellationToken)
                    ?? (file.Checkpoint.Lsn, Lsn.Unknown)
                : (Lsn.Unknown, Lsn.Unknown);
        return new ControlFacts(
            file.SystemIdentifier,
            file.State,
            file.Checkpoint,
            finalPosition,
            new WalPosition(
                ReadTimeline(values, "Min recovery ending loc's timeline"),
                ReadLsn(values, "Minimum recovery ending location")
            ),
            end,
            HasChecksumsOrWalLogHints: values.GetValueOrDefault("wal_log_hints setting") == "on"
                || values.GetValueOrDefault(ChecksumVersionLabel, "0") != "0"
        );
    }

    /// <summary>Returns whether data checksums are on.</summary>
    /// <exception cref="IOException">The control file cannot be read.</exception>
    public async Task<bool> HasChecksumsAsync(CancellationToken cancellationToken) =>
        (await ReadAsync(cancellationToken)).TryGetValue(ChecksumVersionLabel, out var version)
            ? version != "0"
            : throw new IOException("the local control file cannot be read");

    internal static Dictionary<string, string> Parse(string output)
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var line in output.Split('\n'))
        {
            var colon = line.IndexOf(':', StringComparison.Ordinal);
            if (colon > 0)
            {
                values[line[..colon]] = line[(colon + 1)..].Trim();
            }
        }

        return values;
    }

    /// <summary>
    /// Returns the LSN of the last record that a standby needs, and the LSN at which the record after the shutdown
    /// checkpoint would begin. The second LSN is unknown unless the checkpoint is the last record in the WAL.
    /// </summary>
    /// <remarks>
    /// The last needed record is normally the checkpoint. But with archiving on, PostgreSQL switches segments before
    /// the shutdown checkpoint. Standbys have no reason to request the new segment, so the switch record is then the
    /// last record that they need.
    /// </remarks>
    private (Lsn FinalPosition, Lsn End)? ReadShutdownPositions(PgControlFile file)
    {
        var directory = Path.Combine(dataDirectory, "pg_wal");
        var wal = WalRecordReader.Open(directory, file.SystemIdentifier, file.Checkpoint.Timeline);
        if (wal?.Read(file.Checkpoint.Lsn) is not { IsShutdownCheckpoint: true } checkpoint)
        {
            return null;
        }

        var lastNeeded = wal.Read(checkpoint.Previous) is { IsSwitch: true } previous ? previous : checkpoint;
        return (lastNeeded.Position, wal.ReadNext(checkpoint) is null ? checkpoint.End : Lsn.Unknown);
    }

    private static Lsn ReadLsn(IReadOnlyDictionary<string, string> values, string name) =>
        Lsn.TryParse(values.GetValueOrDefault(name), out var lsn) ? lsn : Lsn.Unknown;

    private static Timeline ReadTimeline(IReadOnlyDictionary<string, string> values, string name) =>
        Digits.TryParse(values.GetValueOrDefault(name), out uint timeline) ? new Timeline(timeline) : default;
}
