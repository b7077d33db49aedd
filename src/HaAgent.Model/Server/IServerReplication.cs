using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>Configures the running server, and keeps its replication going.</summary>
/// <remarks>See <see cref="IPostgresServer"/> for errors, cancellation and deadlines.</remarks>
public interface IServerReplication : IServerProbe
{
    /// <summary>
    /// Writes the configuration and recovery settings, and reloads a running server if anything changed.
    /// </summary>
    Task<ApplyResult> ApplyAsync(ApplyPlan plan, CancellationToken cancellationToken);

    /// <summary>
    /// Queries the source of a standby cluster to choose the standby leader's <c>application_name</c>.
    /// </summary>
    /// <returns>Whether the name has changed. It takes effect at the next <see cref="ApplyAsync"/>.</returns>
    Task<bool> RefreshNameAtSourceAsync(Upstream source, CancellationToken cancellationToken);

    /// <summary>
    /// Sets <c>synchronous_standby_names</c> on the running server and waits until the value is in effect. The value
    /// overrides the operator's setting and is kept when the server restarts as primary. Once synchronous mode is off,
    /// <see cref="ApplyAsync"/> restores the operator's setting.
    /// </summary>
    /// <param name="names">The parameter value; empty for asynchronous commits.</param>
    /// <returns>
    /// Failure if the value is not in effect. The value might take effect later, or <c>ALTER SYSTEM</c> might override
    /// it; the next probe shows the actual value.
    /// </returns>
    /// <remarks>
    /// A standby starts with a placeholder name and gets the real names just before its promotion, so even its first
    /// commit as primary waits for standbys.
    /// </remarks>
    Task<StepResult> SetSyncStandbyNamesAsync(string names, CancellationToken cancellationToken);

    /// <summary>Sends SIGCONT to a WAL sender if a signal has stopped it. Has no effect on a running process.</summary>
    Task ResumeWalSenderAsync(int pid);

    /// <summary>
    /// Resumes WAL replay that PostgreSQL paused because parameters such as <c>max_connections</c> are lower than on
    /// the primary. A pause that the operator requested is left in place.
    /// </summary>
    Task<StepResult> ResumeReplayAsync(CancellationToken cancellationToken);

    /// <summary>Terminates the sessions whose queries block WAL replay.</summary>
    Task<StepResult> TerminateReplayBlockersAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Lets a standby replay all its WAL before a promotion: ends any pause, and overrides
    /// <c>recovery_min_apply_delay</c> until the next <see cref="ApplyAsync"/> or start.
    /// </summary>
    Task<StepResult> EndReplayDelayAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Makes a standby look for WAL now, in <c>pg_wal</c> and on its upstream server, instead of after
    /// <c>wal_retrieve_retry_interval</c>.
    /// </summary>
    Task WakeRecoveryAsync(CancellationToken cancellationToken);

    /// <summary>
    /// In a standby cluster, queries every host of the source cluster, then reads the end of the local WAL.
    /// </summary>
    Task<SourceSurvey> SurveySourceAsync(Upstream source, CancellationToken cancellationToken);
}

/// <summary>Describes the configuration to apply.</summary>
/// <param name="Follow">The server that a standby streams from; null for none. Ignored on a primary.</param>
/// <param name="Force">Whether to rewrite the files and reload even if nothing changed, as after SIGHUP.</param>
/// <param name="SkipsSql">
/// Whether the server is starting up or refuses the login. If so, it is signaled to reload but is not queried.
/// </param>
public sealed record ApplyPlan(bool IsPrimary, Upstream? Follow, bool Force, bool SkipsSql = false)
{
    /// <inheritdoc cref="Cluster.OwnTimelines.IsNewCluster"/>
    public bool IsNewCluster { get; init; }
}

/// <summary>The result of applying a configuration.</summary>
/// <param name="Reloaded">Whether the server was signaled to reload.</param>
/// <param name="PendingRestart">The changed parameters that require a restart.</param>
public sealed record ApplyResult(
    bool Succeeded,
    bool Reloaded,
    ImmutableArray<PendingParameter> PendingRestart,
    string Detail
)
{
    /// <inheritdoc cref="StepResult.IsInterrupted"/>
    public bool IsInterrupted { get; init; }
}
