using System.Text.Json;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Members;

/// <summary>A member as <c>GET /cluster</c>, <c>haagentctl list</c> and the web page show it.</summary>
public sealed record ListedMember(Member Member, ClusterState Cluster, ClusterModes Modes)
{
    /// <summary>The name to display.</summary>
    public string Name { get; init; } = Member.Name.Value;

    /// <summary>The member key, for the fields that are displayed as they were published.</summary>
    public JsonElement Record { get; } = Member.ParseRecord();

    /// <summary>The address of PostgreSQL; null if the member has not published one.</summary>
    public MemberAddress? Address { get; } = MemberAddress.From(Member);

    /// <summary>Whether the member holds the leader lock.</summary>
    public bool IsLeader => Member.Name == Cluster.Leader?.Name;

    /// <summary>
    /// One of <c>leader</c>, <c>standby_leader</c>, <c>sync_standby</c>, <c>quorum_standby</c> and <c>replica</c>.
    /// </summary>
    public string Role =>
        (IsLeader, Modes.CountsAsSynchronous(Cluster.Sync, Member.Name.Value)) switch
        {
            (true, _) => Modes.IsStandbyCluster ? "standby_leader" : "leader",
            (_, true) => Modes.IsQuorum ? "quorum_standby" : "sync_standby",
            _ => "replica",
        };

    /// <summary>The replication state of a standby, or else the state of PostgreSQL; empty if unknown.</summary>
    public string State =>
        (IsLeader && !Modes.IsStandbyCluster ? null : Member.ReplicationStateText) ?? Record.GetText("state") ?? "";

    /// <summary>A problem that needs the operator's attention; empty if the member reports none.</summary>
    public string Problem => PrintableText.Escape(Record.GetText("haagent", "problem") ?? "");

    /// <summary>The agent and its version, such as <c>HaAgent 1.2.3</c>; null if unknown.</summary>
    /// <remarks>HaAgent also publishes the version of Patroni that it is compatible with.</remarks>
    public string? Agent =>
        Member switch
        {
            { RunsHaAgent: true } => PrintableText.Excerpt($"HaAgent {Record.GetText("haagent", "version")}".TrimEnd()),
            { Version: { } version } => $"Patroni {version}",
            _ => null,
        };

    /// <summary>Returns the bytes by which a position is behind the leader's last published LSN.</summary>
    public long GetLag(Lsn position) => Math.Max(0, Cluster.Status.Optime.AheadOf(position).Value);
}
