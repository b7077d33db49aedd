using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>Combines the roles in the DCS with what the members report about their replication connections.</summary>
internal sealed class TopologyBuilder(ClusterSurvey survey)
{
    private readonly ClusterModes _modes = ClusterModes.FromConfig(survey.Cluster.Config, survey.Settings);

    /// <param name="members">The members of the survey, and those whose keys have disappeared recently.</param>
    public ImmutableArray<MemberSnapshot> Build(IEnumerable<Member> members) =>
        [.. members.Select(Describe).OrderBy(member => member.Name, StringComparer.Ordinal)];

    private MemberSnapshot Describe(Member member)
    {
        var listed = new ListedMember(member, survey.Cluster, _modes);
        var report = survey.Reports.FirstOrDefault(report => report.Name == member.Name);
        return new MemberSnapshot
        {
            Name = listed.Name,
            Role = report is null ? "left" : listed.Role,
            Address = listed.Address is { } address ? $"{address.Host}:{address.Port}" : null,
            Agent = listed.Agent,
            Site = member.Site,
            State = report?.ReplicationState ?? report?.State,
            Upstream = listed.IsLeader || report is null ? null : FindUpstream(member, report)?.Value,
            Timeline = report?.Document.GetTimeline("timeline") is { IsKnown: true } timeline ? timeline.Value : null,
            ReplayLagBytes = listed.IsLeader ? null : GetReplayLag(report),
            IsRestartPending = report is not null && member.PendingRestart,
            ScheduledRestart = report is null ? null : ReadScheduledRestart(listed.Record),
            Tags = [.. listed.Record.GetFields("tags").Select(DescribeTag)],
        };
    }

    private static DateTimeOffset? ReadScheduledRestart(JsonElement record) =>
        DateTimeOffset.TryParse(
            record.GetText("scheduled_restart", "schedule"),
            CultureInfo.InvariantCulture,
            out var at
        )
            ? at
            : null;

    private static string DescribeTag(JsonProperty tag) =>
        PrintableText.Excerpt(tag.Value.ValueKind == JsonValueKind.True ? tag.Name : $"{tag.Name}: {tag.Value}");

    /// <remarks>The members are polled at slightly different times, so a standby can appear to be ahead.</remarks>
    private long? GetReplayLag(MemberReport? report) =>
        survey.LeaderPosition.IsKnown && report?.Answer is { Replayed.IsKnown: true } standby
            ? Math.Max(0, survey.LeaderPosition.AheadOf(standby.Replayed).Value)
            : null;

    private NodeName? FindUpstream(Member member, MemberReport report)
    {
        var others = survey.Reports.Where(other => other.Name != member.Name);
        if (others.FirstOrDefault(other => other.Standbys.Contains(member.Name.Value)) is { } sender)
        {
            return sender.Name;
        }

        // The sender has not responded, or PostgreSQL has altered the application name.
        return report.ReplicationState == "streaming"
            ? survey.Cluster.FindCascadeSource(member.Name, member.Tags)?.Name ?? survey.Cluster.Leader?.Name
            : null;
    }
}
