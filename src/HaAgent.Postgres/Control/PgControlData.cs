using System.Globalization;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Control;

/// <summary>
/// Runs <c>pg_controldata</c> to read the control file, and <c>pg_waldump</c> to read the WAL records around the
/// shutdown checkpoint.
/// </summary>
internal sealed class PgControlData(
    ProcessRunner runner,
    Func<PostgresEffectiveConfiguration> configuration,
    string dataDirectory
)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Returns the values that <c>pg_controldata</c> prints, keyed by label. The result is empty if the tool fails.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, string>> ReadAsync(CancellationToken cancellationToken)
    {
        var command = new Command(configuration().GetToolPath("pg_controldata"), ["--pgdata", dataDirectory]);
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
            if (
                long.TryParse(
                    values.GetValueOrDefault(label),
                    NumberStyles.None,
                    CultureInfo.InvariantCulture,
                    out var limit
                )
            )
            {
                limits[name] = limit;
            }
        }

        return limits;
    }

    /// <summary>
    /// Returns the state and the WAL positions from the control file, or null if that file cannot be read.
    /// </summary>
    public async Task<ControlFacts?> ReadFactsAsync(CancellationToken cancellationToken)
    {
        PgControlFile file;
        try
        {
            file = PgControlFile.Read(dataDirectory);
        }
        catch (IOException)
        {
            return null;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }

        var values = await ReadAsync(cancellationToken);
        if (values.Count == 0)
        {
            return null;
        }

        var (finalPosition, end) =
            file.State == ControlState.ShutDown
                ? await ReadShutdownPositionsAsync(file.Checkpoint, cancellationToken)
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
                || values.GetValueOrDefault("Data page checksum version", "0") != "0"
        );
    }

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
    private async Task<(Lsn FinalPosition, Lsn End)> ReadShutdownPositionsAsync(
        WalPosition checkpoint,
        CancellationToken cancellationToken
    )
    {
        var atCheckpoint = await DumpAsync(checkpoint.Timeline, checkpoint.Lsn, limit: 2, cancellationToken);
        var end = atCheckpoint.Records.Count == 1 ? atCheckpoint.End : Lsn.Unknown;
        var finalPosition = checkpoint.Lsn;
        if (
            atCheckpoint.Records is [var record, ..]
            && record.Position == checkpoint.Lsn
            && record.IsShutdownCheckpoint
            && record.Previous.IsKnown
        )
        {
            var beforeCheckpoint = await DumpAsync(checkpoint.Timeline, record.Previous, limit: 1, cancellationToken);
            if (
                beforeCheckpoint.Records is [var previous, ..]
                && previous.Position == record.Previous
                && previous.IsSwitch
            )
            {
                finalPosition = previous.Position;
            }
        }

        return (finalPosition, end);
    }

    private async Task<WalDump> DumpAsync(Timeline timeline, Lsn start, int limit, CancellationToken cancellationToken)
    {
        var command = new Command(
            configuration().GetToolPath("pg_waldump"),
            [
                "--path",
                Path.Combine(dataDirectory, "pg_wal"),
                "--timeline",
                timeline.Value.ToString(CultureInfo.InvariantCulture),
                "--start",
                start.ToString(),
                "--limit",
                limit.ToString(CultureInfo.InvariantCulture),
            ]
        );
        var result = await runner.RunAsync(command, Timeout, cancellationToken);
        return WalDump.Parse(result.Output, result.Error);
    }

    private static Lsn ReadLsn(IReadOnlyDictionary<string, string> values, string name) =>
        Lsn.TryParse(values.GetValueOrDefault(name), out var lsn) ? lsn : Lsn.Unknown;

    private static Timeline ReadTimeline(IReadOnlyDictionary<string, string> values, string name) =>
        uint.TryParse(values.GetValueOrDefault(name), NumberStyles.None, CultureInfo.InvariantCulture, out var timeline)
            ? new Timeline(timeline)
            : default;
}

/// <summary>One record in the output of <c>pg_waldump</c>.</summary>
internal readonly record struct WalRecord(string ResourceManager, Lsn Position, Lsn Previous, string Description)
{
    /// <summary>The total length in bytes, without padding and page headers. 0 if it is unknown.</summary>
    public uint Length { get; init; }

    public bool IsShutdownCheckpoint =>
        ResourceManager == "XLOG" && Description.StartsWith("CHECKPOINT_SHUTDOWN", StringComparison.Ordinal);

    public bool IsSwitch => ResourceManager == "XLOG" && Description is "SWITCH" or "xlog switch";
}

/// <summary>The parsed output of <c>pg_waldump</c>.</summary>
/// <param name="End">
/// The end of WAL, where the tool found no further valid record. Unknown if the tool stopped for another reason.
/// </param>
internal sealed record WalDump(IReadOnlyList<WalRecord> Records, Lsn End)
{
    /// <summary>Parses the tool's standard output and standard error.</summary>
    /// <remarks>
    /// A record looks like this: <c>rmgr: XLOG len (rec/tot): 114/114, tx: 0, lsn: 0/01500028, prev 0/0150BA28, desc:
    /// CHECKPOINT_SHUTDOWN redo ...</c>
    /// </remarks>
    public static WalDump Parse(string output, string error)
    {
        var records = new List<WalRecord>();
        foreach (var line in output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (
                ExtractBetween(line, "rmgr: ", " ") is { } resourceManager
                && Lsn.TryParse(ExtractBetween(line, " lsn: ", ","), out var position)
                && Lsn.TryParse(ExtractBetween(line, " prev ", ","), out var previous)
            )
            {
                var index = line.IndexOf(" desc: ", StringComparison.Ordinal);
                var description = index < 0 ? "" : line[(index + 7)..].Trim();
                var lengths = ExtractBetween(line, "(rec/tot): ", ",") ?? "";
                _ = uint.TryParse(lengths.Split('/')[^1], CultureInfo.InvariantCulture, out var length);
                records.Add(new WalRecord(resourceManager, position, previous, description) { Length = length });
            }
        }

        // Example: "error in WAL record at 0/1500028: invalid record length at 0/15000A0: wanted 24, got 0". Since
        // PostgreSQL 16, "wanted 24" reads "expected at least 24".
        var end = ExtractBetween(error + " ", "invalid record length at ", " ")?.TrimEnd(':');
        return new WalDump(records, Lsn.TryParse(end, out var lsn) ? lsn : Lsn.Unknown);
    }

    private static string? ExtractBetween(string text, string prefix, string suffix)
    {
        var start = text.IndexOf(prefix, StringComparison.Ordinal);
        if (start < 0)
        {
            return null;
        }

        start += prefix.Length;
        var end = text.IndexOf(suffix, start, StringComparison.Ordinal);
        return end < 0 ? null : text[start..end];
    }
}
