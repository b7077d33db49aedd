using System.Collections.Immutable;
using System.Text.Json.Serialization;
using HaAgent.Model.Values;
using Depth = (int NegatedEffectCount, int CatalogIndex);
using Urgency = (bool IsSetupWarning, int StepsBelowCritical, HaAgent.Model.Findings.Question? CriticalQuestion);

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

    private string MemberSuffix
    {
        get
        {
            var members = Causes.Select(cause => cause.Member).OfType<string>().Distinct().ToList();
            return members.Count > 0 ? $" [{string.Join(", ", members)}]" : "";
        }
    }

    /// <summary>Returns the first clause of the cause, and the members.</summary>
    internal string DescribeBriefly() => Causes[0].Cause.Split("; ")[0] + MemberSuffix;

    /// <summary>Groups the findings by their causes, and returns the most urgent group first.</summary>
    internal static ImmutableArray<FindingGroup> Create(IEnumerable<Finding> findings)
    {
        // Of several possible causes, the most urgent one is chosen.
        var ranked = findings.OrderBy(GetRank).ToImmutableArray();
        return
        [
            .. from finding in ranked
            let root = FindRoot(finding, ranked)
            group finding by (root.Id, root.Cause) into related
            let causes = related.Where(finding => (finding.Id, finding.Cause) == related.Key).ToImmutableArray()
            orderby related.Min(GetUrgency), GetDepth(causes[0])
            select new FindingGroup(causes, [.. related.Except(causes)]),
        ];
    }

    /// <summary>Returns the sort key by which the most urgent finding comes first.</summary>
    internal static (Urgency, Depth) GetRank(Finding finding) => (GetUrgency(finding), GetDepth(finding));

    /// <remarks>
    /// The question orders only critical findings. Otherwise any warning on the path of the applications would stand
    /// before the dead disk of a former primary, which only endangers a failover.
    /// </remarks>
    private static Urgency GetUrgency(Finding finding) =>
        (
            IsSetupWarning(finding),
            Severity.Critical - finding.Severity,
            finding.Severity == Severity.Critical ? finding.Question : null
        );

    /// <summary>Puts a possible cause first, even if the findings that link it to its symptoms are absent.</summary>
    private static Depth GetDepth(Finding finding) =>
        (-CauseLinks.CountEffects(finding.Kind), FindingCatalog.IndexOf(finding.Id));

    private static bool IsSetupWarning(Finding finding) =>
        finding.Severity == Severity.Warning && finding.Kind.Has(FindingTraits.Setup);

    /// <remarks>The recursion ends, because the links have no cycle.</remarks>
    private static Finding FindRoot(Finding symptom, ImmutableArray<Finding> findings) =>
        findings.FirstOrDefault(cause => Explains(cause, symptom)) is { } cause ? FindRoot(cause, findings) : symptom;

    private static bool Explains(Finding cause, Finding symptom) =>
        cause.Severity >= Severity.Warning
        && CauseLinks.GetSymptoms(cause.Kind).Contains(symptom.Kind)
        && (cause.Kind.Has(FindingTraits.OfRole) ? ShareRole(cause, symptom) : ShareMember(cause, symptom));

    /// <summary>Returns whether both concern the agents, or both the applications.</summary>
    /// <remarks>See <see cref="FindingTraits.OfRole"/>.</remarks>
    private static bool ShareRole(Finding cause, Finding symptom)
    {
        var isRoleOfAgents = cause.Question == Question.Failover;
        var isLoginOfAgent = CauseLinks.AgentLogins.Contains(symptom.Kind);
        return isRoleOfAgents == isLoginOfAgent;
    }

    private static bool ShareMember(Finding cause, Finding symptom)
    {
        // A finding without a member concerns the whole cluster.
        var isSymptomClusterWide = symptom.Member is null && symptom.Peer is null;
        if (cause.Member is null || isSymptomClusterWide)
        {
            return true;
        }

        return (symptom.Member is { } member && Involves(cause, member)) || Involves(symptom, cause.Member);
    }

    /// <remarks>A finding may know a member without a key only by the name of its slot.</remarks>
    private static bool Involves(Finding finding, string member) =>
        IsSameMember(finding.Member, member) || IsSameMember(finding.Peer, member);

    private static bool IsSameMember(string? name, string other) =>
        name is not null
        && (name == other || name == new NodeName(other).ToSlotName() || other == new NodeName(name).ToSlotName());
}
