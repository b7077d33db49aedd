using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Rest.Status;

namespace HaAgent.Web.Monitoring;

/// <summary>Combines the roles in the DCS with what the members report about their replication connections.</summary>
/// <param name="statuses">The status of each member; null for one that has not responded.</param>
internal sealed class TopologyBuilder(
    ClusterState cluster,
    HaSettings settings,
    IReadOnlyDictionary<NodeName, LiveMemberStatus?> statuses
)
{
    private const int DefaultPostgresPort = 5432;

    private readonly ClusterModes _modes = ClusterModes.FromConfig(cluster.Config, settings);

    /// <param name="members">The members of the cluster.</param>
    /// <param name="departed">The members whose keys have disappeared recently.</param>
    public ImmutableArray<MemberSnapshot> Build(IEnumerable<Member> members, IEnumerable<Member> departed) =>
        [
            .. members
                .Select(Describe)
                .Concat(departed.Select(member => DescribeRecord(member, "left")))
                .OrderBy(member => member.Name, StringComparer.Ordinal),
        ];

    private MemberSnapshot Describe(Member member)
    {
        var isLeader = member.Name == cluster.LeaderName;
        var status = statuses.GetValueOrDefault(member.Name);
        var lag = statuses.GetValueOrDefault(cluster.LeaderName)?.WalEnd - status?.Replayed;
        return DescribeRecord(member, ClusterDocument.GetRole(member, isLeader, cluster, _modes)) with
        {
            State = status?.ReplicationState ?? status?.State,
            Upstream = isLeader ? null : FindUpstream(member, status)?.Value,
            Timeline = status?.Timeline,

            // The members are polled at slightly different times, so a standby can appear to be ahead.
            ReplayLagBytes = isLeader || lag is null ? null : Math.Max(0, lag.Value),
            IsRestartPending = member.PendingRestart,
        };
    }

    private NodeName? FindUpstream(Member member, LiveMemberStatus? status)
    {
        var sender = statuses.FirstOrDefault(other =>
            other.Key != member.Name && other.Value?.Standbys.Contains(member.Name.Value) == true
        );
        if (sender.Value is not null)
        {
            return sender.Key;
        }

        // The sender has not responded, or PostgreSQL has altered the application name.
        if (status?.ReplicationState != "streaming")
        {
            return null;
        }

        return cluster.FindMember(member.Tags.ReplicateFrom)?.Name ?? cluster.Leader?.Name;
    }

    private static MemberSnapshot DescribeRecord(Member member, string role)
    {
        var address = MemberUrl.GetAddress(member.ConnUrl, DefaultPostgresPort);
        return new MemberSnapshot
        {
            Name = member.Name.Value,
            Role = role,
            Address = address is var (host, port) ? FormattableString.Invariant($"{host}:{port}") : null,
            Agent = DescribeAgent(member),
        };
    }

    private static string? DescribeAgent(Member member)
    {
        // HaAgent also publishes the version of Patroni that it is compatible with.
        if (JsonInput.ParseObject(member.Raw, allowDuplicates: true)?["haagent"] is JsonObject fields)
        {
            return $"HaAgent {LiveMemberStatus.GetText(fields["version"])}".TrimEnd();
        }

        return member.Version is { } version ? $"Patroni {version}" : null;
    }
}
