using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Requests;

/// <summary>A request from the REST API or a signal. The rules admit or reject it.</summary>
public closed record OperatorRequest
{
    private OperatorRequest(string description) => Description = description;

    /// <summary>The name of the request in the log.</summary>
    public string Description { get; }

    /// <summary>Who sent the request, and why.</summary>
    public RequestOrigin Origin { get; init; } = RequestOrigin.Unknown;

    /// <summary>
    /// <c>POST /switchover</c>, or <c>POST /failover</c> that names a leader. A leader or candidate that the request
    /// omits is <see cref="NodeName.None"/>.
    /// </summary>
    /// <param name="At">The scheduled time, or null for an immediate switchover.</param>
    /// <param name="AllowSlotLoss">Whether to accept a candidate without copies of the permanent logical slots.</param>
    /// <param name="Site">The site of the new leader if there is no candidate; null for any.</param>
    public sealed record Switchover(
        NodeName Leader,
        NodeName Candidate,
        DateTimeOffset? At = null,
        bool AllowSlotLoss = false,
        string? Site = null
    ) : OperatorRequest("a switchover");

    /// <summary><c>POST /failover</c> to a candidate.</summary>
    /// <param name="AllowDataLoss">Whether to accept a candidate that has less WAL than another member.</param>
    public sealed record Failover(NodeName Candidate, bool AllowDataLoss = false) : OperatorRequest("a failover");

    /// <summary><c>POST /restart</c>.</summary>
    /// <param name="Timeout">How long the start may take; null means <c>primary_start_timeout</c>.</param>
    public sealed record Restart(RestartFilter Filter, TimeSpan? Timeout) : OperatorRequest("a restart");

    /// <summary><c>POST /restart</c> with a schedule.</summary>
    public sealed record ScheduleRestart(ScheduledRestart Plan) : OperatorRequest("a scheduled restart");

    /// <summary><c>DELETE /restart</c>: cancel the scheduled restart.</summary>
    public sealed record CancelRestart() : OperatorRequest("the cancellation of the scheduled restart");

    /// <summary><c>POST /reinitialize</c>.</summary>
    /// <param name="Force">Whether to cancel a running job if it can be canceled.</param>
    /// <param name="FromLeader">Whether to take the base backup from the leader only.</param>
    /// <param name="RequiresSameSystem">Whether the leader must have the system identifier of the local data.</param>
    public sealed record Reinitialize(bool Force, bool FromLeader, bool RequiresSameSystem = false)
        : OperatorRequest("a reinitialization");

    /// <summary>
    /// <c>POST /failsafe</c>: a leader without DCS access asks this node not to become leader for the given time.
    /// </summary>
    public sealed record Failsafe(NodeName Leader, TimeSpan Duration) : OperatorRequest("a failsafe promise")
    {
        /// <summary>The positions of the leader's slots by slot name. Empty if the leader sent none.</summary>
        public ImmutableDictionary<string, Lsn> Slots { get; init; } = ImmutableDictionary<string, Lsn>.Empty;
    }

    /// <summary>
    /// <c>POST /check-promotion</c>: check whether this standby leader has received every commit of the cluster that it
    /// replicates from.
    /// </summary>
    public sealed record CheckPromotion() : OperatorRequest("a check for missing commits");

    /// <summary>SIGHUP or <c>POST /reload</c>: read the local configuration again.</summary>
    public sealed record Reload() : OperatorRequest("a reload");
}
