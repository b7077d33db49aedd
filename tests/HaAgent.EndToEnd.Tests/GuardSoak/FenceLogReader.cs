using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// Parses the fencing messages that a node's agent and lease guard have logged since this object was created.
/// </summary>
internal sealed partial class FenceLogReader(TestNode node)
{
    private readonly long _startOffset = new FileInfo(node.LogFile).Length;

    /// <summary>Returns one entry for each time that the lease guard fired and stopped a running server.</summary>
    public IReadOnlyList<LoggedFiring> GetFirings() =>
        [
            .. FiringLine()
                .Matches(ReadNewText())
                .Select(match => new LoggedFiring(
                    ParseMilliseconds(match, "late"),
                    ParseMilliseconds(match, "took"),
                    match.Groups["how"].Value == "was killed"
                )),
        ];

    /// <summary>
    /// Describes how the agent fenced PostgreSQL: <c>fast</c>, <c>immediate</c> or <c>kill</c>. The result is empty if
    /// it did not fence.
    /// </summary>
    public string GetFenceModes() =>
        string.Join(
            " then ",
            FenceLine()
                .Matches(ReadNewText())
                .Select(match => match.Groups["mode"] is { Success: true, Value: var mode } ? mode : "kill")
        );

    /// <summary>
    /// Returns the time from the start of fencing until no client backend was left or the agent resorted to SIGKILL.
    /// Returns null if the agent did not fence.
    /// </summary>
    public TimeSpan? GetFenceDuration() =>
        FenceLine().Match(ReadNewText()) is { Success: true } match
            ? TimeSpan.FromSeconds(double.Parse(match.Groups["took"].Value, CultureInfo.InvariantCulture))
            : null;

    private static TimeSpan ParseMilliseconds(Match match, string name) =>
        TimeSpan.FromMilliseconds(int.Parse(match.Groups[name].Value, CultureInfo.InvariantCulture));

    private string ReadNewText()
    {
        using var file = new FileStream(node.LogFile, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        file.Seek(_startOffset, SeekOrigin.Begin);
        using var reader = new StreamReader(file);
        return reader.ReadToEnd();
    }

    [GeneratedRegex(
        @"lease guard: the lease was not renewed in time, .* (?<how>was killed|was stopped) \(.*begun (?<late>\d+) ms after the deadline, gone after (?<took>\d+) ms\)"
    )]
    private static partial Regex FiringLine();

    [GeneratedRegex(
        @"Fenced by (?<mode>\w+) shutdown: no client backend was left after (?<took>[\d.]+) s|did not stop within (?<took>[\d.]+) s: killing its processes|killing the processes of PostgreSQL after (?<took>[\d.]+) s"
    )]
    private static partial Regex FenceLine();
}

/// <summary>One firing of the lease guard, as its log message reports it.</summary>
/// <param name="Delay">How long after the deadline the guard started to act.</param>
/// <param name="Duration">The time from the first signal until no PostgreSQL process was left.</param>
/// <param name="NeededSigkill">Whether an immediate shutdown was not enough.</param>
internal readonly record struct LoggedFiring(TimeSpan Delay, TimeSpan Duration, bool NeededSigkill);
