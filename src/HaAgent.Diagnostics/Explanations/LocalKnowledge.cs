using System.Collections.Immutable;
using HaAgent.Core;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Server;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>
/// The inputs of an election that only the member's own agent has. This is the <c>why</c> object of <c>GET /why</c>.
/// </summary>
/// <param name="FailedConditions">The failed conditions that do not depend on the other members' positions.</param>
/// <param name="CommitsLocally">Whether <c>synchronous_commit</c> is <c>local</c> or <c>off</c> by default.</param>
/// <param name="IsLoopStalled">Whether the HA loop has stopped publishing its status.</param>
/// <param name="UnconfirmedBytes">
/// The bytes of this server's WAL whose receipt each connected standby has not confirmed, by member name.
/// </param>
/// <param name="Members">The API URL of each member in the last DCS snapshot, however old, by member name.</param>
/// <param name="StalledStandbys">The connected standbys that are behind and confirm no further WAL.</param>
public sealed record LocalKnowledge(
    ImmutableArray<FailedCondition> FailedConditions,
    bool CommitsLocally,
    bool IsLoopStalled,
    IReadOnlyDictionary<string, long> UnconfirmedBytes,
    IReadOnlyDictionary<string, string> Members,
    ClientRouting Routing,
    IReadOnlyList<string> StalledStandbys
)
{
    /// <summary>The JSON key of this record in the response.</summary>
    public const string Key = "why";

    /// <summary>The election rules that read the node's own state or the history of its data directory.</summary>
    private static readonly Rule[] LocalRules =
    [
        Decider.GetRule(ElectionRules.WaitIfIneligible),
        Decider.GetRule(ElectionRules.WaitIfRecordIsTooNew),
        Decider.GetRule(ElectionRules.WaitIfDataIsOutdated),
        Decider.GetRule(ElectionRules.WaitForOtherWriters),
    ];

    private static readonly TimeSpan MinStallTime = TimeSpan.FromSeconds(3);

    /// <summary>Whether this leader must wait before its next fast exchange of a stalled standby.</summary>
    public bool IsFastExchangeSpent { get; init; }

    /// <summary><see cref="SqlReading.Answered.LocalCommitTargets"/>; null without an SQL probe.</summary>
    public IReadOnlyList<string>? LocalCommitTargets { get; init; }

    /// <summary>Whether <c>synchronous_standby_names</c> is not empty; null without an SQL probe.</summary>
    public bool? RequiresStandby { get; init; }

    /// <summary>The members that this member remembers, and whose keys were missing in its last snapshot.</summary>
    public IReadOnlyList<string>? AbsentMembers { get; init; }

    /// <summary>Extracts the knowledge from a view. This is a pure function, which any thread may call.</summary>
    public static LocalKnowledge From(NodeView view, bool isLoopStalled)
    {
        var members = (view.State.Dcs.Last?.Members ?? []).Where(member => member.ApiUrl is not null);
        return new LocalKnowledge(
            [.. FindFailedConditions(view)],
            view.State.Server.CommitsLocallyByDefault,
            isLoopStalled,
            GetUnconfirmedBytes(view.Sql()),
            members.ToDictionary(member => member.Name.Value, member => member.ApiUrl!), // The filter excludes null.
            new ClientRouting(view.CanPausePoolers, view.Settings.PushesLeaderToHaProxy, view.FloatingIp is not null),
            FindStalledStandbys(view.Sql(), view.State.WalSenders)
        )
        {
            IsFastExchangeSpent = Core.Rules.Sync.StalledStandbys.IsFastExchangeSpent(view),
            LocalCommitTargets = view.Sql()?.LocalCommitTargets,
            RequiresStandby = view.Sql() is { } sql ? sql.SynchronousStandbyNames.Length > 0 : null,
            AbsentMembers =
            [
                .. from known in view.State.Data.Record.KnownMembers
                where view.State.Dcs.Last?.FindMember(known.Name) is null
                select known.Name.Value,
            ],
        };
    }

    private static IEnumerable<FailedCondition> FindFailedConditions(NodeView view)
    {
        if (view.Cluster is not { } cluster)
        {
            return [ConditionText.DcsUnavailable];
        }

        if (view.HasLeaderKey())
        {
            return [];
        }

        var reasons = view.IsLeaderless()
            ? ElectionForecast.FindReasons(view, GetRulesOfRunningElection(view))
            : ElectionForecast
                .FindReasons(
                    ElectionForecast.Observe(view, ElectionForecast.WithLeaderLost(cluster), view.At),
                    LocalRules
                )
                // A short abstention ends before the leader's lease could expire.
                .Where(found => found.Reason.Id != ReasonId.Abstaining)
                // A diverged member adds the nofailover tag only while there is a leader.
                .Where(found => found.Reason.Id != ReasonId.NoFailoverTag || !view.HasDiverged())
                // The leader is assumed to be lost, so the signs that it runs do not count.
                .Where(found =>
                    found.Rule.Method != ElectionRules.WaitForOtherWriters
                    || found.Reason.Id == ReasonId.WaitingForReclaim
                );

        // The reader of the response sees for itself whether there is a position, and its information is newer.
        return reasons
            .Where(found =>
                found.Reason.Id is not (ReasonId.PositionUnknown or ReasonId.PollingPeers or ReasonId.WaitingForPeers)
            )
            .Select(found => ConditionText.Describe(view, found.Rule, found.Reason));
    }

    /// <remarks>After a rollback of the DCS, the required votes depend on the node record.</remarks>
    private static Rule[] GetRulesOfRunningElection(NodeView view) =>
        view.IsDcsRollbackSuspected() ? [.. LocalRules, Decider.GetRule(ElectionRules.WaitForQuorum)] : LocalRules;

    /// <summary>Returns the standbys that had stalled in the last HA cycle, and have not advanced since.</summary>
    private static List<string> FindStalledStandbys(SqlReading.Answered? sql, WalSenderProgress lastCycle)
    {
        if (sql is null)
        {
            return [];
        }

        var current = lastCycle.WithProbe(sql);
        return
        [
            .. from sender in sql.WalSenders
            group sender by sender.ApplicationName into standby
            where standby.All(HasStalled)
            select standby.Key,
        ];

        bool HasStalled(WalSender sender) =>
            lastCycle.HasStalledFor(sender, MinStallTime) && current.HasStalledFor(sender, MinStallTime);
    }

    private static Dictionary<string, long> GetUnconfirmedBytes(SqlReading.Answered? sql) =>
        (sql?.WalSenders ?? [])
            .Where(sender => sender.Written.IsKnown)
            .DistinctBy(sender => sender.ApplicationName)
            .ToDictionary(
                sender => sender.ApplicationName,
                sender => Math.Max(0, sql!.Position.AheadOf(sender.Written).Value) // There are no senders without sql.
            );
}

/// <summary>What a member is configured to do for the clients when the leader changes.</summary>
public sealed record ClientRouting(bool PausesPoolers, bool PushesToHaProxy, bool HasFloatingIp);
