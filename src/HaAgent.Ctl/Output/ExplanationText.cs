using System.Diagnostics;
using HaAgent.Ctl.Interaction;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Output;

/// <summary>Renders the output of <c>why</c>. An instance renders one explanation.</summary>
internal sealed class ExplanationText(bool useColor)
{
    private readonly ReportWriter _report = new(useColor);

    /// <summary>Returns the text. Only faults are shown in full; other findings are listed by ID.</summary>
    public string Render(ClusterExplanation explanation)
    {
        _report.AppendLine("", explanation.Summary, explanation.Leader is null ? AnsiColor.Red : AnsiColor.Bold);
        foreach (var operation in explanation.Operations)
        {
            _report.AppendLine("Operation: ", operation);
        }

        var others = explanation.Health.Problems.RemoveAll(problem => problem.Findings.Any(IsShownInFull));
        foreach (var problem in explanation.Health.Problems.Except(others))
        {
            _report.AppendProblem(problem with { Causes = [.. problem.Causes.Select(OmitWhy)] });
        }

        _report.AppendLine("", explanation.Forecast, explanation.Successors.IsEmpty ? AnsiColor.Red : AnsiColor.Bold);
        if (explanation.EarlyTakeover is { } takeover)
        {
            _report.AppendLine("", takeover);
        }

        if (explanation.StandbyExchange is { } exchange)
        {
            _report.AppendLine("", exchange);
        }

        foreach (var member in explanation.Members)
        {
            AppendMember(member);
        }

        if (!others.IsEmpty)
        {
            _report.AppendLine(
                "\nOther findings, which haagentctl doctor explains: ",
                ReportWriter.ListIds(others.SelectMany(problem => problem.Causes))
            );
        }

        return _report.ToString();
    }

    /// <summary>Other findings are only listed by name. A slot that is not permanent blocks a switchover.</summary>
    private static bool IsShownInFull(Finding finding) =>
        finding.IsFault || finding.Kind == FindingCatalog.SlotNotPermanent;

    /// <summary>The output of <c>why</c> would otherwise advise running <c>why</c>.</summary>
    private static Finding OmitWhy(Finding finding) =>
        finding.Command?.Split(' ') is ["haagentctl", .. var arguments] && arguments.Contains("why")
            ? finding with
            {
                Command = null,
            }
            : finding;

    private void AppendMember(MemberExplanation member)
    {
        var verdict = member.Verdict switch
        {
            MemberVerdict.Leader => _report.Paint("leader", AnsiColor.Green),
            MemberVerdict.Successor => _report.Paint("would be promoted", AnsiColor.Cyan),
            MemberVerdict.Yields => "would yield to a better candidate",
            MemberVerdict.Ineligible => _report.Paint("cannot be promoted", AnsiColor.Red),
            MemberVerdict.Unknown => _report.Paint("unknown", AnsiColor.Yellow),
            _ => throw new UnreachableException(),
        };
        var name = _report.Paint(PrintableText.Escape(member.Name), AnsiColor.Bold);
        _report.Append($"\n{name}: {verdict}\n");
        _report.AppendField("server", DescribeServer(member));
        _report.AppendField("doing", member.Reason);
        _report.AppendField("rule", member.Rule is null ? null : $"{member.Rule} {member.RuleDescription}".TrimEnd());
        _report.AppendField("missing", member.Missing);
        foreach (var condition in member.FailedConditions)
        {
            _report.AppendField("fails", condition.ToString());
        }
    }

    private static string DescribeServer(MemberExplanation member)
    {
        string?[] parts =
        [
            member.Role,
            member.State,
            member.Timeline is { } timeline ? $"timeline {timeline}" : null,
            member.Lsn is { } lsn ? $"LSN {lsn}" : null,
            member.LagBytes is { } lag ? $"lag {lag} bytes" : null,
        ];
        return string.Join(", ", parts.OfType<string>());
    }
}
