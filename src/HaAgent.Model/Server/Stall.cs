using HaAgent.Model.Operations;

namespace HaAgent.Model.Server;

/// <summary>A step or a job that shows no progress.</summary>
/// <param name="Duration">The time since its last progress.</param>
/// <param name="Timeout">How long it may be idle.</param>
/// <param name="IsObserved">Whether it is known to be idle. Otherwise it may be working elsewhere.</param>
public sealed record Stall(TimeSpan Duration, TimeSpan Timeout, bool IsObserved)
{
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(40);

    /// <summary>What has stalled, such as <c>the full backup</c>.</summary>
    public string Work { get; init; } = "";

    /// <summary>The slot of the operation; null for a job of the HA loop.</summary>
    public OperationSlot? Slot { get; init; }

    /// <summary>Whether <c>pg_basebackup</c> or <c>pg_rewind</c> runs, and does not wait for the local disk.</summary>
    public bool AwaitsSource { get; init; }

    /// <summary>Whether it has lasted long enough to be reported to the operator.</summary>
    public bool IsReportable => Duration >= ReportDelay || Duration >= Timeout / 2;

    /// <summary>The duration at which the work is canceled if nothing changes.</summary>
    public TimeSpan Limit => IsObserved ? Timeout : Timeout * ProgressMonitor.UnobservedFactor;
}
