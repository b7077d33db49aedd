using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>A postmaster runs, but what it is cannot be asked: it is starting, or it hangs.</summary>
internal static class StartingServer
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        new("S01", v =>
            v.Paused()
                ? new Wait(
                    v.StoreIsSilent()
                        ? ReasonId.StoreSilent
                        : new Reason(ReasonId.PauseReplica, new() { Node = v.LeaderName() })
                )
                : null
        ),
        // What a standby lacks to come up may be with those who would follow it: nobody is to wait for it. The job that starts it has had its time.
        // In a standby cluster it lacks nothing that another would have.
        new("S05", v =>
            v.HasKey() && v.HasLease() && v.IsStartingStandby() && (v.Settings.Standby is null || v.At >= Deadline(v))
                ? new ReleaseLease(default, v.Settings.Ttl, ReasonId.LeaderStartsAsStandby)
                : null
        ),
        // Only if somebody can take over.
        new("S30", v =>
            v.HasLease() && v.IsStartingUp() && v.State.Server.StartingSince is not null && v.At >= Deadline(v)
                ? Candidates.Ask(v, Candidates.All(v), since: Deadline(v), Waiting(v, ReasonId.StartTimedOut))
                    ?? (
                        Candidates.Able(v, Candidates.All(v), default).IsEmpty
                            ? new Wait(Waiting(v, ReasonId.StartTimedOutNobodyElse))
                            : new Fence(v.At, Waiting(v, ReasonId.StartTimedOut))
                    )
                : null
        ),
        new("S50", v => v.HasLease() && v.IsStartingUp() ? new Wait(Waiting(v, ReasonId.StartingAsPrimary)) : null),
        .. Repair.OfRunningReplica,
        new("S60", v => v.IsStartingUp() ? new Wait(ReasonId.StartingAsReplica) : null),
        new("S90", v => new Wait(
            new(ReasonId.StateNotKnown, new() { Text = (v.Postgres.Sql as SqlReading.Unknown)?.Detail ?? "" })
        )),
    ];

    private static Instant Deadline(NodeView v) =>
        (v.State.Server.StartingSince ?? v.At) + v.Settings.PrimaryStartTimeout;

    private static Reason Waiting(NodeView v, ReasonId id) =>
        new(id, new() { Span = Deadline(v) - v.At, At = Deadline(v) });
}
