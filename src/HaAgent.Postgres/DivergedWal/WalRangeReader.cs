using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Postgres.Processes;

namespace HaAgent.Postgres.DivergedWal;

/// <summary>
/// Uses <c>pg_waldump</c> to find the last valid record in saved WAL segments. Also builds the <c>pg_waldump</c>
/// command line with which the operator can read those segments.
/// </summary>
internal sealed partial class WalRangeReader(ProcessRunner runner, string waldump)
{
    // Sizes from access/xlog_internal.h.
    private const ulong PageSize = 8192;
    private const ulong ShortPageHeader = 24;
    private const ulong LongPageHeader = 40;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Returns the LSN after a record of <paramref name="length"/> bytes, taking page headers and padding into account.
    /// </summary>
    public static Lsn GetEndOfRecord(Lsn start, ulong length, long segmentSize)
    {
        var (position, remaining) = (start.Value, length);
        while (remaining > PageSize - (position % PageSize))
        {
            var inPage = PageSize - (position % PageSize);
            remaining -= inPage;
            position += inPage;
            position += position % (ulong)segmentSize == 0 ? LongPageHeader : ShortPageHeader;
        }

        return new Lsn((position + remaining + 7) & ~7UL);
    }

    public string BuildCommandLine(string directory, WalRange range) =>
        string.Join(' ', BuildArguments(directory, range).Prepend(waldump).Select(ShellArguments.Quote));

    /// <summary>
    /// Shortens a range so that it ends after its last valid record. <c>pg_waldump</c> can then read the range without
    /// an error.
    /// </summary>
    /// <returns>
    /// The trimmed range, or null if the range has no record. The range is returned unchanged if the tool reads all of
    /// it, or if the tool's output does not identify the last record.
    /// </returns>
    public async Task<WalRange?> TrimAsync(
        string directory,
        WalRange range,
        long segmentSize,
        CancellationToken cancellationToken
    )
    {
        var wholeRangeResult = await RunAsync(directory, range, "--quiet", cancellationToken);
        if (wholeRangeResult.Error.Contains("could not find a valid record after", StringComparison.Ordinal))
        {
            return null;
        }

        // If the range has invalid WAL at its end, the error message names the last record that could be read.
        if (
            !Lsn.TryParse(LastRecordPattern().Match(wholeRangeResult.Error).Groups["lsn"].Value, out var last)
            || last < range.Start
        )
        {
            return range;
        }

        var lastRecordResult = await RunAsync(directory, range with { Start = last }, "--limit=1", cancellationToken);
        var totalLengthText = TotalLengthPattern().Match(lastRecordResult.Output).Groups["bytes"].Value;
        return ulong.TryParse(totalLengthText, CultureInfo.InvariantCulture, out var length)
            ? range with
            {
                End = GetEndOfRecord(last, length, segmentSize),
            }
            : range;
    }

    private static string[] BuildArguments(string directory, WalRange range) =>
        [
            "--path",
            directory,
            "--timeline",
            range.Timeline.ToString(),
            "--start",
            range.Start.ToString(),
            "--end",
            range.End.ToString(),
        ];

    private Task<ProcessResult> RunAsync(
        string directory,
        WalRange range,
        string option,
        CancellationToken cancellationToken
    ) =>
        runner.RunAsync(
            new Command(waldump, [.. BuildArguments(directory, range), option]),
            Timeout,
            cancellationToken
        );

    [GeneratedRegex("error in WAL record at (?<lsn>[0-9A-F]+/[0-9A-F]+)")]
    private static partial Regex LastRecordPattern();

    [GeneratedRegex(@"len \(rec/tot\): *\d+/ *(?<bytes>\d+)")]
    private static partial Regex TotalLengthPattern();
}
