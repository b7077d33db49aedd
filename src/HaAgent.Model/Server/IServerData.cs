namespace HaAgent.Model.Server;

/// <summary>Creates, repairs and discards the data directory.</summary>
/// <remarks>See <see cref="IPostgresServer"/> for errors, cancellation and deadlines.</remarks>
public interface IServerData : IServerProbe
{
    /// <summary>
    /// Creates a new cluster by running initdb or the configured bootstrap method. On failure, the data directory is
    /// removed or renamed.
    /// </summary>
    Task<StepResult> InitializeAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Completes a bootstrap after the first start: creates the superuser and the replication and rewind users, and
    /// runs <c>post_bootstrap</c>.
    /// </summary>
    Task<StepResult> CompleteBootstrapAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Creates a replica by trying the configured methods in order until one succeeds. If all fail, the data directory
    /// is left empty.
    /// </summary>
    Task<StepResult> CreateReplicaAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken);

    /// <summary>
    /// Collects the timeline history of <paramref name="leader"/> and the local WAL position for a divergence check.
    /// </summary>
    Task<DivergenceFacts> CollectDivergenceFactsAsync(Upstream leader, CancellationToken cancellationToken);

    /// <summary>
    /// Copies the local WAL that the leader lacks to a place outside the data directory. The call is idempotent and is
    /// safe while a standby runs. <see cref="RewindAsync"/> saves this WAL automatically.
    /// </summary>
    /// <param name="facts">The result of <see cref="CollectDivergenceFactsAsync"/>.</param>
    /// <param name="leaderHasAllCommits">
    /// Whether the leader is known to have every acknowledged commit. By default, a repair then does not need the save.
    /// </param>
    /// <returns>Failure only if the save is incomplete, and a repair must wait for it.</returns>
    Task<StepResult> SaveDivergedWalAsync(
        DivergenceFacts facts,
        bool leaderHasAllCommits,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Prepares a stopped server for pg_rewind without contacting the leader. A crashed server first runs crash
    /// recovery, which may take hours.
    /// </summary>
    /// <returns>The reason why the server cannot be rewound; null if it can.</returns>
    Task<RewindResult?> PrepareRewindAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Runs pg_rewind against <paramref name="leader"/>, after any steps of <see cref="PrepareRewindAsync"/> that are
    /// still needed.
    /// </summary>
    /// <param name="leaderHasAllCommits">See <see cref="SaveDivergedWalAsync"/>.</param>
    Task<RewindResult> RewindAsync(
        Upstream leader,
        CancellationToken cancellationToken,
        bool leaderHasAllCommits = false
    );

    /// <summary>Selects the programs of the server's major version for a copy of it.</summary>
    /// <returns>Why this member has no such programs; null if it has, or if the version is unknown.</returns>
    Task<string?> SelectProgramsAsync(Upstream source, CancellationToken cancellationToken);

    /// <summary>
    /// Removes the data directory. With <see cref="DiscardReason.CreationFailed"/>, the directory is renamed with the
    /// suffix <c>.failed</c> instead if a server might have accepted connections with it, and the step fails if an
    /// earlier agent left a control file there. With any other reason, the files are moved aside, where possible, until
    /// the replacement streams. They stay in place if the replacement's first method reuses them.
    /// </summary>
    /// <param name="replacement">How the new data will be created; null for the same system and methods.</param>
    Task<StepResult> DiscardDataDirectoryAsync(
        DiscardReason reason,
        CancellationToken cancellationToken,
        ReplicaCreationPlan? replacement = null
    );
}
