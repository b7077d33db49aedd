using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>There is a data directory and no postmaster.</summary>
internal static class StoppedServer
{
    /// <summary>One crash soon after a start may be a client's doing, or somebody's hand.</summary>
    private const int TriesToLive = 2;

    public static readonly ImmutableArray<Rule> Rules =
    [
        // Under pause nothing is started but what a switchover, which an operator asked for, has stopped.
        new("U10", v =>
            v.Paused() && v.State.Operation is Switchover { Step: SwitchoverStep.Released }
                ? new StartJob(
                    new JobSpec.StartReplica(v.Upstream(), v.Settings.PgCtlTimeout, "starting after demotion"),
                    ReasonId.PauseRestartReplica
                )
                : null
        ),
        new("U20", v =>
            v.Paused() && v.HasKey()
                ? new ReleaseLease(default, v.Settings.LoopWait, ReasonId.PauseReleaseNotRunning)
                : null
        ),
        new("U25", v => v.Paused() ? new Wait(ReasonId.PauseNotRunning) : null),
        new("X10", v =>
            v.HasLease() && v.State.Server.StartFailed is { } failed
                ? new ReleaseLease(
                    default,
                    v.Settings.LoopWait,
                    new(ReasonId.StartFailedAsLeader, new() { Text = failed.Detail })
                )
                : null
        ),
        Promotion.GiveUp,
        // primary_start_timeout: 0 asks to fail over rather than to recover, and so does a server that dies again after each start. Only if
        // somebody can take over.
        new("X20", v =>
            Yields(v)
                ? Candidates.Ask(v, Candidates.Successors(v), since: default, ReasonId.CrashYield)
                    ?? (
                        Candidates.Able(v, Candidates.Successors(v), default).IsEmpty
                            ? null
                            : new ReleaseLease(default, v.Settings.Ttl, ReasonId.CrashYield)
                    )
                : null
        ),
        new("X40", v =>
            HasCrashedAsLeader(v)
                ? Begin.Primary(
                    v,
                    Begin.StartTimeout(v),
                    Label(v, "starting primary after failure"),
                    IsRestart(v) ? ReasonId.RestartStarts : ReasonId.CrashRestart
                )
                : null
        ),
        new("X45", v =>
            v.HasLease() && v.Settings.Standby is null && v.Directory() is { HasStandbySignal: true }
                ? new StartJob(
                    new JobSpec.StartReplica(null, v.Settings.PgCtlTimeout, "restarting after failure", v.LedFrom()),
                    ReasonId.StartAsReadOnly
                )
                : null
        ),
        // Clients that read are served meanwhile: it follows nobody.
        new("X50", v => v.StoreIsSilent()
                ? v.State.Server.WasFencedInSilence && JustFailed(v) is null
                    ? new StartJob(
                        new JobSpec.StartReplica(null, v.Settings.PgCtlTimeout, "starting after demotion"),
                        ReasonId.StartAfterSilence
                    )
                    : new Wait(ReasonId.StoreSilent)
                : null),
        .. Repair.OfStoppedServer,
        new("X80", v =>
            JustFailed(v) is { } failed
                ? new Wait(
                    new(ReasonId.StartFailedBackOff, new() { Text = failed.Detail }),
                    failed.At + v.Settings.LoopWait
                )
                : null
        ),
        new("X90", v => new StartJob(
            new JobSpec.StartReplica(
                v.Upstream(),
                IsRestart(v) ? Begin.StartTimeout(v) : v.Settings.PgCtlTimeout,
                Label(v, "restarting after failure"),
                v.HasLease() ? v.LedFrom() : default
            ),
            IsRestart(v) ? ReasonId.RestartStarts
                : v.LeadsStandbyCluster() ? ReasonId.StartAsStandbyLeader
                : ReasonId.StartAsReplica
        )),
    ];

    /// <summary>This node holds the lease, and what lies here was a primary's when it stopped.</summary>
    private static bool HasCrashedAsLeader(NodeView v) =>
        v.HasLease()
        && v.Settings.Standby is null
        && v.Directory()
            is {
                HasStandbySignal: false,
                HasBackupLabel: false,
                State: not (ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery)
            };

    /// <summary>A crash of a server that is not to be waited for. What was stopped on purpose comes back.</summary>
    private static bool Yields(NodeView v) =>
        HasCrashedAsLeader(v)
        && !IsRestart(v)
        && (v.Settings.PrimaryStartTimeout == TimeSpan.Zero || v.State.Server.ShortLives >= TriesToLive);

    private static bool IsRestart(NodeView v) => v.State.Operation is Restart;

    private static string Label(NodeView v, string otherwise) => IsRestart(v) ? JobSpec.Restart : otherwise;

    private static StartFailure? JustFailed(NodeView v) =>
        v.State.Server.StartFailed is { } failed && v.BackingOff(failed.At) ? failed : null;
}
