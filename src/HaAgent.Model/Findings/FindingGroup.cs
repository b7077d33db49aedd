using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace HaAgent.Model.Findings;

/// <summary>One cause, and the findings that follow from it.</summary>
/// <param name="Causes">The same finding on each member that has it; never empty.</param>
public sealed record FindingGroup(ImmutableArray<Finding> Causes, ImmutableArray<Finding> Symptoms)
{
    /// <summary>The worst severity, which may be that of a symptom.</summary>
    public Severity Severity => Findings.Max(finding => finding.Severity);

    /// <summary>Whether the group has only warnings about the setup, and no current fault.</summary>
    public bool IsAboutSetup => Findings.All(IsSetupWarning);

    /// <summary>One line with the ID, the members, the cause and its evidence.</summary>
    public string Summary => $"{Causes[0].Id}{MemberSuffix}: {Causes[0].Describe()}";

    [JsonIgnore]
    public IEnumerable<Finding> Findings => Causes.Concat(Symptoms);

    private string MemberSuffix =>
        Causes.Select(cause => cause.Member).OfType<string>().Distinct().ToList() is [_, ..] members
            ? $" [{string.Join(", ", members)}]"
            : "";

    /// <summary>Returns the first clause of the cause, and the members.</summary>
    internal string DescribeBriefly() => Causes[0].Cause.Split("; ")[0] + MemberSuffix;

    /// <param name="findings">Ordered by <see cref="GetRank"/>, so that the most urgent cause is preferred.</param>
    internal static ImmutableArray<FindingGroup> Create(ImmutableArray<Finding> findings) =>
        [
            .. from finding in findings
            let root = FindRoot(finding, findings)
            group finding by (root.Id, root.Cause) into related
            let causes = related.Where(finding => (finding.Id, finding.Cause) == related.Key).ToImmutableArray()
            select new FindingGroup(causes, [.. related.Except(causes)]),
        ];

    /// <summary>Returns the sort key by which the most urgent finding comes first.</summary>
    internal static (bool, int, Question, int) GetRank(Finding finding) =>
        (
            IsSetupWarning(finding),
            Severity.Critical - finding.Severity,
            finding.Question,
            FindingCatalog.IndexOf(finding.Id)
        );

    private static bool IsSetupWarning(Finding finding) =>
        finding.Severity == Severity.Warning && finding.Kind.Has(FindingTraits.Setup);

    /// <remarks>The recursion ends, because the links have no cycle.</remarks>
    private static Finding FindRoot(Finding symptom, ImmutableArray<Finding> findings) =>
        findings.FirstOrDefault(cause => Explains(cause, symptom)) is { } cause ? FindRoot(cause, findings) : symptom;

    private static bool Explains(Finding cause, Finding symptom) =>
        cause.Severity >= Severity.Warning
        && CauseLinks.GetSymptoms(cause.Kind).Contains(symptom.Kind)
        && (cause.Kind.Has(FindingTraits.OfRole) ? ShareRole(cause, symptom) : ShareMember(cause, symptom));

    private static bool ShareRole(Finding cause, Finding symptom) =>
        CauseLinks.AgentLogins.Contains(symptom.Kind) == (cause.Question == Question.Failover);

    private static bool ShareMember(Finding cause, Finding symptom) =>
        cause.Member is null
        || symptom is { Member: null, Peer: null }
        || (symptom.Member is { } member && Involves(cause, member))
        || Involves(symptom, cause.Member);

    private static bool Involves(Finding finding, string member) => finding.Member == member || finding.Peer == member;
}
