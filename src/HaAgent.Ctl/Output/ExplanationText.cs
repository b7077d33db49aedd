using System.Globalization;
using System.Text;
using HaAgent.Ctl.Interaction;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Output;

/// <summary>Renders the output of <c>why</c> and of a dry run. An instance renders one of them.</summary>
/// <remarks>Control characters are escaped, because the texts come from the DCS and from the members.</remarks>
internal sealed class ExplanationText(bool useColor)
{
    private readonly StringBuilder _text = new();

    public string Render(ClusterExplanation explanation)
    {
        AppendLine("", explanation.Summary, explanation.Leader is null ? AnsiColor.Red : AnsiColor.Bold);
        foreach (var finding in explanation.Findings)
        {
            AppendLine("! ", finding, AnsiColor.Yellow);
        }

        AppendLine("", explanation.Forecast, explanation.Successors.IsEmpty ? AnsiColor.Red : AnsiColor.Bold);
        foreach (var member in explanation.Members)
        {
            AppendMember(member);
        }

        return _text.ToString();
    }

    public string Render(DryRunResult result)
    {
        AppendLine("", result.Summary, result.WouldSucceed ? AnsiColor.Bold : AnsiColor.Red);
        _text.Append("\nChecks:\n");
        foreach (var check in result.Checks)
        {
            var label = check.Status switch
            {
                DryRunStatus.Ok => Paint("ok     ", AnsiColor.Green),
                DryRunStatus.Warning => Paint("warning", AnsiColor.Yellow),
                _ => Paint("FAILED ", AnsiColor.Red),
            };
            AppendLine($"  {label}  ", check.Text);
        }

        _text.Append(result.Steps.IsEmpty ? "" : "\nSteps:\n");
        foreach (var (index, step) in result.Steps.Index())
        {
            AppendLine(string.Create(CultureInfo.InvariantCulture, $"  {index + 1}. "), step);
        }

        return _text.ToString();
    }

    private void AppendMember(MemberExplanation member)
    {
        var verdict = member.Verdict switch
        {
            MemberVerdict.Leader => Paint("leader", AnsiColor.Green),
            MemberVerdict.Successor => Paint("would be promoted", AnsiColor.Cyan),
            MemberVerdict.Yields => "would yield to a better candidate",
            MemberVerdict.Ineligible => Paint("cannot be promoted", AnsiColor.Red),
            _ => Paint("unknown", AnsiColor.Yellow),
        };
        _text.Append('\n').Append(Paint(PrintableText.Escape(member.Name), AnsiColor.Bold));
        _text.Append(": ").Append(verdict).Append('\n');
        AppendField("server", DescribeServer(member));
        AppendField("doing", member.Reason);
        AppendField("rule", member.Rule is null ? null : $"{member.Rule} {member.RuleDescription}".TrimEnd());
        AppendField("missing", member.Missing);
        foreach (var condition in member.FailedConditions)
        {
            AppendField("fails", condition.ToString());
        }
    }

    private static string DescribeServer(MemberExplanation member)
    {
        string?[] parts =
        [
            member.Role,
            member.State,
            member.Timeline is { } timeline ? FormattableString.Invariant($"timeline {timeline}") : null,
            member.Lsn is { } lsn ? $"LSN {lsn}" : null,
            member.LagBytes is { } lag ? FormattableString.Invariant($"lag {lag} bytes") : null,
        ];
        return string.Join(", ", parts.OfType<string>());
    }

    private void AppendField(string label, string? text)
    {
        if (!string.IsNullOrEmpty(text))
        {
            AppendLine($"  {label, -9}", text);
        }
    }

    private void AppendLine(string prefix, string text, Func<string, string>? color = null) =>
        _text.Append(prefix).Append(Paint(PrintableText.Escape(text), color)).Append('\n');

    private string Paint(string text, Func<string, string>? color) =>
        useColor && color is not null ? color(text) : text;
}
