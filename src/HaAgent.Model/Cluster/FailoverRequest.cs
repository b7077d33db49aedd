using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>
/// The <c>/failover</c> key: a request for a switchover (if it names a leader) or for a manual failover (if it names
/// only a candidate).
/// </summary>
public sealed record FailoverRequest(
    NodeName Leader,
    NodeName Candidate,
    DateTimeOffset? ScheduledAt,
    DcsVersion Version
)
{
    public static readonly FailoverRequest None = new(NodeName.None, NodeName.None, null, DcsVersion.Absent);

    /// <summary>
    /// Whether the operator accepts a candidate that lacks copies of the logical replication slots
    /// (<c>allow_slot_loss</c>).
    /// </summary>
    public bool AllowSlotLoss { get; init; }

    /// <summary>
    /// Whether the operator accepts a manual failover to a member with less WAL than another one
    /// (<c>allow_data_loss</c>).
    /// </summary>
    public bool AllowDataLoss { get; init; }

    /// <summary>The site to which a switchover must move the leader; null for any.</summary>
    public string? Site { get; init; }

    /// <summary>The candidate or the site, as tools show it; null if the request has neither.</summary>
    public string? Target
    {
        get
        {
            if (!Candidate.IsNone)
            {
                return Candidate.Value;
            }

            return Site is null ? null : $"site {Site}";
        }
    }

    public bool IsPresent => !Leader.IsNone || !Candidate.IsNone;
    public bool IsSwitchover => !Leader.IsNone;
    public bool IsScheduled => ScheduledAt is not null;

    /// <summary>The name of the operation in logs and tools.</summary>
    public string Action => IsSwitchover ? "switchover" : "manual failover";
}
