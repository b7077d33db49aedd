using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;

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

    /// <summary>Returns the output of <c>pg_controldata</c> by label. The result is empty if the tool fails.</summary>
    public async Task<IReadOnlyDictionary<string, string>> ReadAsync(CancellationToken stop)
    {
        var command = new Command(configuration().Tool("pg_controldata"), ["--pgdata", dataDirectory]);
        var result = await runner.RunAsync(command, Timeout, stop);
        return result.Succeeded ? Parse(result.Output) : new Dictionary<string, string>();
    }

    /// <summary>
    /// Returns the primary's limits, which a standby's settings must not be lower than. Unknown limits are omitted.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, long>> LimitsOfPrimaryAsync(CancellationToken stop)
    {
        var values = await ReadAsync(stop);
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

    /// <summary>Returns null if the control file cannot be read.</summary>
    public async Task<ControlFacts?> FactsAsync(CancellationToken stop)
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

        var values = await ReadAsync(stop);
        if (values.Count == 0)
        {
            return null;
        }

        var (finalPosition, end) =
            file.State == ControlState.ShutDown
                ? await AroundShutdownAsync(file.Checkpoint, stop)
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
            ChecksumsOrHints: values.GetValueOrDefault("wal_log_hints setting") == "on"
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
    /// Returns the LSN that a standby must reach to have all WAL, and the LSN at which the record after the checkpoint
    /// would begin.
    /// </summary>
    /// <remarks>
    /// With archiving on, PostgreSQL switches segments before the shutdown checkpoint. Standbys have no reason to
    /// request the new segment, so the switch record is the last record that they need.
    /// </remarks>
    private async Task<(Lsn FinalPosition, Lsn End)> AroundShutdownAsync(WalPosition checkpoint, CancellationToken stop)
    {
        var here = await DumpAsync(checkpoint.Timeline, checkpoint.Lsn, limit: 2, stop);
        var end = here.Records.Count == 1 ? here.End : Lsn.Unknown;
        var finalPosition = checkpoint.Lsn;
        if (
            here.Records is [var record, ..]
            && record.Position == checkpoint.Lsn
            && record.IsShutdownCheckpoint
            && record.Previous.IsKnown
        )
        {
            var before = await DumpAsync(checkpoint.Timeline, record.Previous, limit: 1, stop);
            if (before.Records is [var previous, ..] && previous.Position == record.Previous && previous.IsSwitch)
            {
                finalPosition = previous.Position;
            }
        }

        return (finalPosition, end);
    }

    private async Task<WalDump> DumpAsync(Timeline timeline, Lsn start, int limit, CancellationToken stop)
    {
        var command = new Command(
            configuration().Tool("pg_waldump"),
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
        var result = await runner.RunAsync(command, Timeout, stop);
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
internal readonly record struct WalRecord(string Manager, Lsn Position, Lsn Previous, string Description)
{
    public bool IsShutdownCheckpoint =>
        Manager == "XLOG" && Description.StartsWith("CHECKPOINT_SHUTDOWN", StringComparison.Ordinal);

    public bool IsSwitch => Manager == "XLOG" && Description is "SWITCH" or "xlog switch";
}

/// <summary>The parsed output of <c>pg_waldump</c>.</summary>
/// <param name="End">
/// The end of WAL, where the tool found no further valid record. Unknown if the tool stopped for another reason.
/// </param>
internal sealed record WalDump(IReadOnlyList<WalRecord> Records, Lsn End)
{
    /// <remarks>
    /// <c>rmgr: XLOG len (rec/tot): 114/114, tx: 0, lsn: 0/01500028, prev 0/0150BA28, desc: CHECKPOINT_SHUTDOWN redo
    /// ...</c>
    /// </remarks>
    public static WalDump Parse(string output, string error)
    {
        var records = new List<WalRecord>();
        foreach (var line in output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (
                Between(line, "rmgr: ", " ") is { } manager
                && Lsn.TryParse(Between(line, " lsn: ", ","), out var position)
                && Lsn.TryParse(Between(line, " prev ", ","), out var previous)
            )
            {
                var at = line.IndexOf(" desc: ", StringComparison.Ordinal);
                records.Add(new WalRecord(manager, position, previous, at < 0 ? "" : line[(at + 7)..].Trim()));
            }
        }

        // "error in WAL record at 0/1500028: invalid record length at 0/15000A0: wanted 24, got 0" (13 to 15),
        // "expected at least 24" (16 on).
        var end = Between(error + " ", "invalid record length at ", " ")?.TrimEnd(':');
        return new WalDump(records, Lsn.TryParse(end, out var lsn) ? lsn : Lsn.Unknown);
    }

    private static string? Between(string text, string prefix, string suffix)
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
