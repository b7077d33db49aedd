namespace HaAgent.Core.Reasons;

/// <summary>The messages about a server that hangs or cannot take writes.</summary>
/// <remarks>
/// Most of them are also published in the member key, so they contain no value that changes more than once a minute.
/// </remarks>
internal static class WriteFaultReasonText
{
    /// <summary>Returns the message, or null if the reason is of another kind.</summary>
    public static string? Render(Reason reason) =>
        (reason.Id, reason.Facts) switch
        {
            (ReasonId.WriteProbeFailed, var facts) => facts.Text,
            (ReasonId.WriteFaultAwaitsTimeout, var facts) =>
                $"{facts.Text}; a healthy member takes over if this lasts for {(int)facts.Remaining.TotalSeconds} s",
            (ReasonId.WriteFaultFailoverDisabled, var facts) =>
                $"{facts.Text}; there is no failover, because haagent.unwritable_timeout is off",
            (ReasonId.WriteFaultInPause, var facts) =>
                $"{facts.Text}; there is no failover, because the cluster is paused",
            (ReasonId.WriteFaultAwaitsRestart, var facts) =>
                $"{facts.Text}; the agent restarts PostgreSQL if this lasts for {(int)facts.Remaining.TotalSeconds} s",
            (ReasonId.RestartingHungServer, var facts) => $"restarting PostgreSQL in place: {facts.Text}",
            (ReasonId.CompletingShutdown, _) =>
                "PostgreSQL was asked to shut down from outside the agent: completing the shutdown in fast mode in order to start it again",
            (ReasonId.WriteFaultWithoutCandidate, var facts) =>
                $"{facts.Text}; there is no failover, because no healthy member can take over",
            (ReasonId.WriteFaultPollingCandidates, _) =>
                "PostgreSQL cannot take writes: checking whether a healthy member can take over",
            (ReasonId.WriteFaultTimedOut, var facts) => $"fencing in order to fail over: {facts.Text}",
            (ReasonId.SteppingDown, _) =>
                "PostgreSQL could not serve and was stopped: checking that a candidate has all WAL",
            (ReasonId.SteppedDown, _) =>
                "releasing the leader lock, because PostgreSQL could not serve and was stopped",
            (ReasonId.ShutdownHangs, var facts) => $"killing PostgreSQL, because it cannot shut down: {facts.Text}",
            (ReasonId.KilledProcessesRemain, _) =>
                "PostgreSQL was killed and accepts no writes, but some of its processes cannot exit until the disk responds",
            (ReasonId.PeerIsHealthier, var facts) =>
                $"yielding to {facts.Node}, because the write probe fails on this node",
            _ => null,
        };
}
