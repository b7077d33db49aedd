using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace HaAgent.Model.Findings;

/// <summary>The verdict on a cluster, which every tool shows. Its texts are safe to print in a terminal.</summary>
/// <param name="Answers">The answers about writes, a failover and a restore, in this order.</param>
/// <param name="Problems">The findings that need attention, grouped by cause, the most urgent first.</param>
public sealed record Assessment(
    ImmutableArray<QuestionAnswer> Answers,
    ImmutableArray<FindingGroup> Problems,
    ImmutableArray<Finding> Silenced
)
{
    /// <summary>The worst severity of the answers and of the findings that are not silenced.</summary>
    public Severity Status =>
        Answers.Select(answer => answer.Severity).Concat(Problems.Select(problem => problem.Severity)).Max();

    /// <summary>The findings of all <see cref="Problems"/>, each cause before its symptoms.</summary>
    [JsonIgnore]
    public IEnumerable<Finding> Findings => Problems.SelectMany(problem => problem.Findings);

    /// <param name="silencedIds">The IDs to silence, in addition to the findings that are marked as silenced.</param>
    public static Assessment Create(
        AnswerSources sources,
        IEnumerable<Finding> findings,
        IEnumerable<string> silencedIds
    )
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
        var problems = FindingGroup.Create(all.RemoveAll(finding => finding.IsSilenced));
        var silenced = all.RemoveAll(finding => !finding.IsSilenced);
        return new Assessment(
            [
                QuestionAnswer.Create(Question.Writes, sources.Writes, problems, silenced),
                QuestionAnswer.Create(Question.Failover, sources.Failover, problems, silenced),
                QuestionAnswer.Create(Question.Restore, sources.Restore, problems, silenced),
            ],
            problems,
            silenced
        );
    }
}
