using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Findings;

namespace HaAgent.Ctl.Doctor;

/// <summary>What <c>haagentctl doctor</c> has collected.</summary>
/// <param name="Survey">Null if the keys of the cluster could not be read.</param>
/// <param name="ClusterError">Why the keys could not be read; otherwise null.</param>
internal sealed record ClusterEvidence(
    DateTimeOffset Now,
    ClusterSurvey? Survey,
    string? ClusterError,
    IReadOnlyList<MemberEvidence> Members,
    IReadOnlyList<Finding> Findings,
    AnswerSources Sources
);

/// <summary>The responses of one member.</summary>
internal sealed record MemberEvidence(Member Record, MemberReport Report)
{
    /// <summary>The response to <c>POST /diagnose</c>; null if there is none.</summary>
    public DiagnosisReply? Diagnosis { get; init; }

    /// <summary>Why <see cref="Diagnosis"/> is null.</summary>
    public string Gap { get; init; } = Report.Error ?? "the member runs Patroni";

    /// <summary>The bounds of how far the member's clock is ahead of the local one, if there is a diagnosis.</summary>
    public (TimeSpan Min, TimeSpan Max) ClockOffset { get; init; }

    public string Name => Record.Name.Value;

    public bool RunsHaAgent => Report is { Error: null, IsPatroni: false };
}
