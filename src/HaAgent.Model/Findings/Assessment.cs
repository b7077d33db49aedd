using System.Collections.Immutable;
using System.Text.Json.Serialization;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Findings;

/// <summary>The verdict on a cluster, which every tool shows. Its texts are safe to print in a terminal.</summary>
/// <param name="Answers">One answer for each <see cref="Question"/>, in their order.</param>
/// <param name="Problems">The findings that need attention, grouped by cause, the most urgent first.</param>
/// <param name="Passed">The facts that the checks have confirmed.</param>
public sealed record Assessment(
    ImmutableArray<QuestionAnswer> Answers,
    ImmutableArray<FindingGroup> Problems,
    ImmutableArray<Finding> Silenced,
    ImmutableArray<Finding> Passed
)
{
    private const int MaxCausesInAnswer = 2;

    /// <summary>The worst severity that is not silenced. It is OK only if each question has been examined.</summary>
    public Severity Status => Answers.Max(answer => answer.Severity);

    /// <summary>The findings of all <see cref="Problems"/>, each cause before its symptoms.</summary>
    [JsonIgnore]
    public IEnumerable<Finding> Findings => Problems.SelectMany(problem => problem.Findings);

    /// <param name="silencedIds">The IDs to silence, in addition to the findings that are marked as silenced.</param>
    public static Assessment Create(IEnumerable<Finding> findings, IEnumerable<string> silencedIds)
    {
        var all = findings
            .Select(finding =>
                finding.ToPrintable() with
                {
                    IsSilenced = finding.IsSilenced || silencedIds.Contains(finding.Id),
                }
            )
            .OrderBy(FindingGroup.GetRank)
            .DistinctBy(finding => (finding.Id, finding.Question, finding.Member, finding.Cause))
            .ToImmutableArray();
        var failed = all.RemoveAll(finding => finding.Severity == Severity.Ok);
        var assessment = new Assessment(
            Answers: [],
            FindingGroup.Create(failed.RemoveAll(finding => finding.IsSilenced)),
            [.. failed.Where(finding => finding.IsSilenced)],
            [.. all.Except(failed)]
        );
        return assessment with { Answers = [.. Enum.GetValues<Question>().Select(assessment.Answer)] };
    }

    private QuestionAnswer Answer(Question question)
    {
        var open = Findings.Where(IsRelevant).ToList();
        var facts = Passed.Where(IsRelevant).Select(finding => finding.Cause).Distinct().ToList();

        // Silencing stops the alert, but does not make the answer "yes".
        var accepted = Silenced
            .Where(IsRelevant)
            .Where(IsDecisive)
            .Select(finding => $"{finding.Cause} (silenced)")
            .Distinct()
            .ToList();
        if (open.Count + facts.Count + accepted.Count == 0)
        {
            var status = Silenced.Any(IsRelevant) ? Severity.Ok : Severity.Unknown;
            return new(question, status, AnswerKind.Unknown, "no member has reported on this");
        }

        var severity = open.Select(finding => finding.Severity).DefaultIfEmpty().Max();
        var (kind, clauses) = severity switch
        {
            _ when accepted.Count > 0 || open.Exists(IsDecisive) => (
                AnswerKind.No,
                ListCauses(question).Concat(accepted)
            ),
            Severity.Ok => (AnswerKind.Yes, facts),
            Severity.Unknown => (AnswerKind.Unknown, ListCauses(question).Concat(facts.Take(1))),
            _ => (AnswerKind.AtRisk, ListCauses(question).Concat(facts.Take(1))),
        };
        return new(question, severity, kind, string.Join("; ", clauses));

        bool IsRelevant(Finding finding) => finding.Question == question;
    }

    private IEnumerable<string> ListCauses(Question question)
    {
        var problems = Problems
            .Where(problem => problem.Findings.Any(finding => finding.Question == question))
            .OrderByDescending(problem =>
                problem.Findings.Any(finding => finding.Question == question && IsDecisive(finding))
            )
            .ToList();
        var causes = problems.Take(MaxCausesInAnswer).Select(problem => problem.DescribeFor(question));
        var others = problems.Skip(MaxCausesInAnswer).Select(problem => problem.Causes[0].Id).Distinct().ToList();
        return others.Count == 0 ? causes : causes.Append($"also {string.Join(", ", others)}");
    }

    private static bool IsDecisive(Finding finding) =>
        finding.Severity switch
        {
            Severity.Critical => !finding.Kind.Has(FindingTraits.Risk),
            Severity.Warning => finding.Kind.Has(FindingTraits.Decisive),
            _ => false,
        };
}

/// <summary>The answer to one question.</summary>
/// <param name="Severity">The worst severity among the question's findings that are not silenced.</param>
/// <param name="Reason">The causes, or else the confirmed facts, as clauses without a final period.</param>
public sealed record QuestionAnswer(Question Question, Severity Severity, AnswerKind Answer, string Reason);

[JsonConverter(typeof(SnakeCaseEnumConverter<AnswerKind>))]
public enum AnswerKind
{
    Yes,
    Unknown,
    AtRisk,
    No,
}
