using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Ctl.Doctor.Checks;
using HaAgent.Ctl.Interaction;

namespace HaAgent.Ctl.Doctor.Reporting;

/// <summary>Formats the findings for people, for scripts and for Nagios.</summary>
/// <param name="Findings">The findings, the worst first.</param>
/// <param name="Skipped">The checks that the operator has excluded.</param>
internal sealed record DoctorReport(string? Cluster, ImmutableArray<Finding> Findings, string[] Skipped)
{
    public const int UnknownExitCode = 3;

    private const int LabelWidth = 10;

    public CheckStatus Status => Findings.IsEmpty ? CheckStatus.Unknown : Findings[0].Status;

    /// <summary>The exit code of a Nagios plugin.</summary>
    public int ExitCode =>
        Status switch
        {
            CheckStatus.Ok => 0,
            CheckStatus.Warning => 1,
            CheckStatus.Critical => 2,
            _ => UnknownExitCode,
        };

    public JsonObject ToJson() =>
        new()
        {
            ["cluster"] = Cluster,
            ["status"] = GetName(Status),
            ["skipped"] = new JsonArray([.. Skipped.Select(name => JsonValue.Create(name))]),
            ["findings"] = new JsonArray([
                .. Findings.Select(finding => new JsonObject
                {
                    ["check"] = finding.Check,
                    ["status"] = GetName(finding.Status),
                    ["member"] = finding.Member,
                    ["message"] = finding.Message,
                    ["advice"] = finding.Advice,
                }),
            ]),
        };

    /// <summary>Returns the text. Its first line is a summary with the worst finding, as Nagios expects.</summary>
    public string ToText(bool useColor)
    {
        var merged = Merge();
        var counts = merged.CountBy(finding => finding.Status).Select(count => FormatCount(count.Key, count.Value));
        var headline = FindHeadline(merged) is { } first ? Describe(first) : $"cluster {Cluster}";
        var skipped = Skipped.Length == 0 ? "" : $"; skipped: {string.Join(", ", Skipped)}";

        // Nagios takes the text after a vertical bar for performance data.
        var summary = $"{headline} ({string.Join(", ", counts)}{skipped})".Replace('|', '/');
        return $"{GetLabel(Status, useColor, width: 0)}: {summary}\n\n"
            + string.Concat(
                merged.Select(finding =>
                    $"{GetLabel(finding.Status, useColor, LabelWidth)}{Describe(finding)}\n"
                    + (finding.Advice is null ? "" : $"{new string(' ', LabelWidth)}{finding.Advice}\n")
                )
            );
    }

    /// <summary>Denied access precedes a warning, because it prevents most checks.</summary>
    private static Finding? FindHeadline(List<Finding> merged)
    {
        var worst = merged.Find(finding => finding.Status != CheckStatus.Ok);
        var denied = merged.Find(finding => finding.IsAccessDenied);
        return denied is null || worst?.Status == CheckStatus.Critical ? worst : denied with { Check = "most checks" };
    }

    private static string FormatCount(CheckStatus status, int count) =>
        $"{count} {GetName(status)}{(status == CheckStatus.Warning && count > 1 ? "s" : "")}";

    private static string Describe(Finding finding) =>
        $"{finding.Check}{(finding.Member is null ? "" : $" [{finding.Member}]")}: {finding.Message}";

    private static string GetName(CheckStatus status) => status.ToString().ToLowerInvariant();

    private static string GetLabel(CheckStatus status, bool useColor, int width)
    {
        var label = status.ToString().ToUpperInvariant().PadRight(width);
        return status switch
        {
            _ when !useColor => label,
            CheckStatus.Critical => AnsiColor.Red(label),
            CheckStatus.Warning => AnsiColor.Yellow(label),
            CheckStatus.Ok => AnsiColor.Green(label),
            _ => AnsiColor.Cyan(label),
        };
    }

    /// <summary>Merges the findings that differ only in the member, or only in the check.</summary>
    private List<Finding> Merge() =>
        [
            .. Findings
                .GroupBy(finding => finding with { Member = null }, finding => finding.Member)
                .Select(group =>
                    group.Key with
                    {
                        Member = group.First() is null ? null : string.Join(", ", group.Distinct()),
                    }
                )
                .GroupBy(finding => finding with { Check = "" }, finding => finding.Check)
                .Select(group => group.Key with { Check = string.Join(", ", group) }),
        ];
}
