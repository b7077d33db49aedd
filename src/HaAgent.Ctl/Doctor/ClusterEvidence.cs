using System.Collections.Immutable;
using HaAgent.Dcs.Contracts;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Doctor;

namespace HaAgent.Ctl.Doctor.Gathering;

/// <summary>Everything that the checks of <c>haagentctl doctor</c> evaluate.</summary>
/// <param name="Cluster">The keys of the cluster; null if they could not be read.</param>
/// <param name="ClusterError">Why the keys could not be read; otherwise null.</param>
/// <param name="HasLeaderChanged">Whether the leader key changed while the members were queried.</param>
internal sealed record ClusterEvidence(
    DateTimeOffset Now,
    string DcsName,
    DcsSurvey Dcs,
    ClusterState? Cluster,
    string? ClusterError,
    ImmutableArray<MemberEvidence> Members,
    bool HasLeaderChanged
)
{
    /// <summary>The input of the election forecast; null if the keys could not be read.</summary>
    public ClusterSurvey? Survey { get; init; }

    /// <summary>Returns the slot names of the members that have no key in the DCS.</summary>
    /// <remarks>The key of a member that is down expires, but the leader retains its slot for a while.</remarks>
    public List<string> FindMissingMembers() =>
        [.. Cluster?.Status.RetainSlots.Except(Cluster.Members.Select(member => member.Name.ToSlotName())) ?? []];
}

/// <summary>The responses of one member.</summary>
/// <param name="Status">The response to <c>GET /patroni</c>; null if there is none.</param>
internal sealed record MemberEvidence(Member Record, MemberReport? Status)
{
    /// <summary>The response to <c>POST /diagnose</c>; null if there is none.</summary>
    public DiagnosisReply? Diagnosis { get; init; }

    /// <summary>Why <see cref="Diagnosis"/> is null, and what to do about it.</summary>
    public (string Reason, string Advice) Gap { get; init; } = ("", "");

    /// <summary>Whether the member has refused the diagnosis for lack of authorization.</summary>
    public bool IsAccessDenied { get; init; }

    /// <summary>How far the member's clock is ahead of the local one; null without a diagnosis.</summary>
    public OffsetRange? ClockOffset { get; init; }

    public string Name => Record.Name.Value;

    public string? Role => Status?.Role;

    public bool RunsHaAgent => Status is { IsPatroni: false };

    public bool IsPrimary => Role is "primary" or "master" && Status?.State == "running";

    public bool IsStreamingOwnerOf(string slot) =>
        Record.Name.ToSlotName() == slot && Status?.ReplicationState == "streaming";
}

/// <summary>The bounds of a clock offset. They differ by the network's part of the round trip.</summary>
internal sealed record OffsetRange(TimeSpan Min, TimeSpan Max);
