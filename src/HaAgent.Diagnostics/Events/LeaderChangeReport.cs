using System.Collections.Immutable;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>Describes a leader change: its cause, and the phases of the gap in writes.</summary>
/// <remarks>docs/diagnose/events.md defines the phases.</remarks>
public static class LeaderChangeReport
{
    /// <summary>A stop whose time is known to within this duration does not count as an estimate.</summary>
    private static readonly TimeSpan ExactnessLimit = TimeSpan.FromMilliseconds(500);

    private enum GapAccuracy
    {
        Observed,
        UpperBound,
        Estimate,
    }

    /// <summary>Returns the event with the message, the initiator and the phases that the findings support.</summary>
    public static ClusterEvent Complete(ClusterEvent draft, Takeover takeover, TakeoverFindings findings)
    {
        var isFailure = IsFailure(takeover, findings);
        var obstacle = findings.Promotion switch
        {
            null when takeover.Promotion is not null => "; the promotion did not complete",
            { AreCommitsBlocked: true } => "; commits still wait for a synchronous standby",
            _ => "",
        };
        var described = draft with
        {
            Message = Describe(takeover, findings, isFailure) + obstacle,
            Warning = isFailure || obstacle.Length > 0,
            Initiator = takeover.Request is null ? findings.Stop?.Initiator ?? draft.Initiator : draft.Initiator,
        };
        if (findings.Promotion is not { } promotion)
        {
            return described;
        }

        described = described with { Time = draft.Time + (promotion.WritableAt - takeover.At) };
        if (FindStart(takeover, findings) is not { } start)
        {
            return described;
        }

        var phases = Measure(start.At, GetPhaseEnds(takeover, findings, promotion, start.At));
        return described with
        {
            Phases = phases,
            GapMs = phases.Sum(phase => phase.Ms),
            GapEstimated = start.Accuracy == GapAccuracy.Observed ? null : true,
            GapIsUpperBound = start.Accuracy == GapAccuracy.UpperBound ? true : null,
        };
    }

    private static bool IsFailure(Takeover takeover, TakeoverFindings findings) =>
        findings.Stop?.IsFailure ?? (IsUnplanned(takeover) && !WasAgentStopped(takeover, findings));

    /// <summary>
    /// A stopped agent, as in an evicted Pod, releases the lock and exits, which can be before the next leader asks for
    /// its account. One that has been restarted has no account. An agent that steps down after a fault gives its
    /// account, Patroni then still responds, and an agent that dies releases nothing.
    /// </summary>
    private static bool WasAgentStopped(Takeover takeover, TakeoverFindings findings) =>
        takeover is { Loss.Cause: LockEndCause.Released, Request: null }
        && (findings.Failure is not null || takeover.Previous?.RunsHaAgent == true);

    private static bool IsUnplanned(Takeover takeover) =>
        takeover is { Previous: not null, HasKeptLock: false }
        && (takeover.Loss?.Cause == LockEndCause.Expired || takeover.Request is not { IsSwitchover: true });

    private static string Describe(Takeover takeover, TakeoverFindings findings, bool isFailure)
    {
        var leader = takeover.Leader;
        var request = takeover.Request;
        if (takeover.Previous is not { } previous)
        {
            return request is null
                ? $"{leader} became the leader of a cluster that had no leader"
                : $"{request.Action} to {leader} at an operator's request; the cluster had no leader";
        }

        if (takeover.HasKeptLock && findings.Stop is null)
        {
            return $"{leader} was promoted while it already held the leader lock";
        }

        if (takeover.FailedProbes is not null)
        {
            return $"early takeover from {previous.Name} to {leader}: the host of {previous.Name} stopped responding";
        }

        var cause = findings.Stop?.Cause ?? InferCause(previous, takeover, findings);
        if (previous.Name == leader)
        {
            return $"{leader} is the leader again after an interruption: {cause}";
        }

        if (request is null)
        {
            return isFailure
                ? $"failover from {previous.Name} to {leader}: {cause}"
                : $"handover from {previous.Name} to {leader}: {cause}";
        }

        return isFailure
            ? $"{request.Action} from {previous.Name} to {leader} at an operator's request: {cause}"
            : $"{request.Action} from {previous.Name} to {leader} at an operator's request";
    }

    /// <summary>Derives the cause from outside, for a previous leader that has not given its own account.</summary>
    private static string InferCause(Member previous, Takeover takeover, TakeoverFindings findings)
    {
        var name = previous.Name;
        var advice = previous.RunsHaAgent ? "" : " (it runs Patroni; see its log)";
        var loss = takeover.Loss?.Cause switch
        {
            LockEndCause.Expired => $"the lease of {name} expired",
            LockEndCause.Released => $"{name} released the leader lock",
            _ => $"{name} lost the leader lock",
        };
        var keptSendingWal = HasReceivedWalShortlyBeforeLoss(takeover, findings);
        return findings.Failure switch
        {
            _ when WasAgentStopped(takeover, findings) => $"{loss}, and its agent was stopped",
            _ when takeover.Loss?.Cause == LockEndCause.Released => loss + advice,
            PeerFailure.Refused when keptSendingWal => $"{loss}, because its agent died while PostgreSQL kept running",
            PeerFailure.Refused => $"{loss}, because its agent is not running: the host was lost or the agent died",
            PeerFailure.TimedOut when keptSendingWal =>
                $"{loss}, because its agent hangs or is unreachable, while PostgreSQL kept running",
            PeerFailure.TimedOut => $"{loss}, and it is unreachable: the host was lost or cut off, or the agent hangs",
            _ => loss + advice,
        };
    }

    /// <summary>
    /// A lease expires long after the loss of a host, so WAL from shortly before shows that the host was alive.
    /// </summary>
    private static bool HasReceivedWalShortlyBeforeLoss(Takeover takeover, TakeoverFindings findings)
    {
        if (findings.LastWalAt is not { } arrival || takeover.Loss is not { } loss)
        {
            return false;
        }

        return arrival > loss.At - (takeover.LeaseExpiry / 2);
    }

    /// <summary>Returns when the previous leader stopped accepting writes; null if nothing indicates it.</summary>
    private static (Instant At, GapAccuracy Accuracy)? FindStart(Takeover takeover, TakeoverFindings findings)
    {
        var lastWal = findings.LastWalAt;
        if (takeover.FailedProbes?.StartedAt is { } probedAt)
        {
            // The host still responded to the previous probe, so older WAL only shows that the cluster was idle.
            var respondedAt = probedAt - ExactnessLimit;
            return (KeepIfBetween(lastWal, respondedAt, takeover.At) ?? respondedAt, GapAccuracy.UpperBound);
        }

        if (findings.Stop is { StoppedAt: { } stoppedAt } stop)
        {
            // Clients can still commit for a moment after a shutdown has been requested.
            var earliest = stop.NotBefore ?? stoppedAt;
            var commit = KeepIfBetween(findings.LastCommitAt, earliest, takeover.At);
            var wal = stop.IsFailure ? KeepIfBetween(lastWal, earliest, stop.DetectedAt) : null;
            var isEstimated = stop.IsFailure && stop.DetectedAt - earliest > ExactnessLimit;
            var lastWrite = new[] { commit, wal }.Max();
            return isEstimated
                ? (lastWrite ?? earliest, GapAccuracy.UpperBound)
                : (lastWrite ?? stoppedAt, GapAccuracy.Observed);
        }

        return takeover.Loss is { } loss ? InferStart(takeover, loss, lastWal) : null;
    }

    /// <summary>Derives the start from the WAL and the lease of a leader that has reported no stop.</summary>
    private static (Instant At, GapAccuracy Accuracy) InferStart(Takeover takeover, LeaderLoss loss, Instant? lastWal)
    {
        // Older WAL only shows that the cluster was idle.
        var recentWal = KeepIfBetween(lastWal, loss.At - (takeover.LeaseExpiry * 3), takeover.At);
        if (loss.Cause == LockEndCause.Released)
        {
            // The last WAL may be the shutdown checkpoint, which comes after the last commit.
            return (recentWal ?? loss.At, GapAccuracy.Estimate);
        }

        // An election or a restart of the DCS extends all leases. Without one, the expiry shows the last renewal, and
        // the DCS deletes the key a moment after the expiry.
        var renewedAt = loss.At - takeover.LeaseExpiry - ExactnessLimit;
        if (takeover.DcsStableSince <= renewedAt - (takeover.LeaseExpiry / 2))
        {
            return (KeepIfBetween(lastWal, renewedAt, takeover.At) ?? renewedAt, GapAccuracy.UpperBound);
        }

        return recentWal is { } arrival ? (arrival, GapAccuracy.UpperBound) : (renewedAt, GapAccuracy.Estimate);
    }

    private static Instant? KeepIfBetween(Instant? at, Instant earliest, Instant latest) =>
        at >= earliest && at <= latest ? at : null;

    private static IEnumerable<(string Name, Instant EndsAt)> GetPhaseEnds(
        Takeover takeover,
        TakeoverFindings findings,
        PromotionTimes promotion,
        Instant start
    )
    {
        if (takeover.FailedProbes is { } probes)
        {
            yield return ("detection", probes.EndedAt);
            yield return ("challenge", takeover.At);
        }
        else
        {
            var lockFreeAt = takeover.Loss?.At ?? takeover.At;
            var detectedAt = IsFailure(takeover, findings) ? findings.Stop?.DetectedAt ?? lockFreeAt : start;
            yield return ("detection", Instant.Min(detectedAt, takeover.At));
            yield return ("fence", Instant.Min(findings.Stop?.FencedAt ?? lockFreeAt, takeover.At));
            yield return ("lock", takeover.At);
        }

        yield return ("promotion", promotion.WritableAt);
        if (promotion.SynchronousAt is { } synchronousAt)
        {
            yield return ("sync", synchronousAt);
        }

        yield return ("routing", findings.RoutedAt ?? promotion.WritableAt);
    }

    /// <summary>
    /// Rounds the ends of the phases instead of their durations, so that rounding errors do not add up.
    /// </summary>
    private static ImmutableArray<EventPhase> Measure(Instant start, IEnumerable<(string Name, Instant EndsAt)> ends)
    {
        var phases = ImmutableArray.CreateBuilder<EventPhase>();
        var elapsed = 0L;
        foreach (var (name, endsAt) in ends)
        {
            var duration = Math.Max(0, (long)Math.Round((endsAt - start).TotalMilliseconds) - elapsed);
            phases.Add(new EventPhase(name, duration));
            elapsed += duration;
        }

        return phases.ToImmutable();
    }
}
