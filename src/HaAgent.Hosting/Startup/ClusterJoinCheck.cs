using HaAgent.Configuration.Local;
using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Rest;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Startup;

/// <summary>
/// Decides whether this node may join its cluster: no other agent may use the same member name, the check of the DCS
/// backend must pass, and the file of a new member must have no mistake. If PostgreSQL is not running, the check also
/// waits until the DCS is reachable.
/// </summary>
/// <param name="rest">
/// The REST API. It is started early if the check for a duplicate name needs it, and prepared during a wait for the
/// DCS, so that the web page can report that wait.
/// </param>
internal sealed class ClusterJoinCheck(
    IAgentDcs dcs,
    JoinCheckRunner backendCheck,
    IServerProbe postgres,
    DuplicateNameCheck nameCheck,
    RestService rest,
    StartupContext context
)
{
    private static readonly TimeSpan DcsTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ServerPollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Why the node may join only a cluster that has a <c>/config</c>; null if it may create one.</summary>
    public string? NewClusterObstacle { get; init; }

    public required LocalConfiguration Configuration { get; init; }

    /// <summary>Waits until the node may join or is refused.</summary>
    /// <returns>False if another agent uses this member's name. A running server is left running.</returns>
    /// <exception cref="ConfigurationException">
    /// The DCS rejects this agent's credentials, the check of the DCS backend refuses the node, no <c>/config</c>
    /// resolves the <see cref="NewClusterObstacle"/>, or this is a new member whose file has a mistake or whose name
    /// PostgreSQL would alter.
    /// </exception>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was canceled.</exception>
    public async Task<bool> CanJoinAsync(CancellationToken cancellationToken)
    {
        await RefuseIfClusterCannotBeCreatedAsync(cancellationToken);

        // A server that is already running may be a primary whose lease is about to expire, so the HA loop must
        // start at once, even if the DCS is unreachable. Only a node without a running server can wait.
        if (postgres.Latest.IsRunning && !await CanJoinWhileServerRunsAsync(cancellationToken))
        {
            return false;
        }

        // The server may have stopped during the check above.
        return postgres.Latest.IsRunning || await CanJoinWithoutServerAsync(cancellationToken);
    }

    private async Task RefuseIfClusterCannotBeCreatedAsync(CancellationToken cancellationToken)
    {
        if (NewClusterObstacle is null)
        {
            return;
        }

        // A running standby can wait for the DCS. A primary may need fencing, and the cache cannot promote it.
        if (await WaitForDcsAsync(MayBePrimary, cancellationToken) is { Config: null or { IsEmpty: true } })
        {
            throw new ConfigurationException(NewClusterObstacle);
        }
    }

    private static bool MayBePrimary(PostgresReading server) =>
        server.IsRunning
        && !(server.InRecovery ?? server.Directory is DataDirectory.Initialized { HasStandbySignal: true });

    private async Task<bool> CanJoinWhileServerRunsAsync(CancellationToken cancellationToken)
    {
        // Both checks run concurrently, because each may take a second.
        var isTaken = nameCheck.IsTakenWhileServerRunsAsync(cancellationToken);
        await backendCheck.WaitWhileServerRunsAsync(cancellationToken);
        return !await isTaken;
    }

    private async Task<bool> CanJoinWithoutServerAsync(CancellationToken cancellationToken)
    {
        var cluster = await WaitForDcsAsync(server => server.IsRunning, cancellationToken);
        while (cluster is not null && !await backendCheck.PassOrWaitAsync(cluster, cancellationToken))
        {
            cluster = await WaitForDcsAsync(server => server.IsRunning, cancellationToken);
        }

        if (cluster is null)
        {
            return await CanJoinWhileServerRunsAsync(cancellationToken);
        }

        if (NewMember.IsNew(Configuration.Name, postgres.Latest.Directory, cluster))
        {
            CheckNewMember();
        }

        return !await IsNameTakenAsync(cancellationToken);
    }

    private void CheckNewMember()
    {
        if (!Configuration.Mistakes.IsEmpty)
        {
            throw new ConfigurationException(
                "A new member does not start with a mistake in its configuration. Correct the file."
            ).WithCauses(Configuration.Mistakes);
        }

        if (!Configuration.Name.IsValidApplicationName)
        {
            throw new ConfigurationException(
                $"A new member does not start with this name, because {NodeName.ApplicationNameLimit}. Change the setting name."
            );
        }
    }

    /// <summary>Waits for the check for a duplicate name.</summary>
    /// <returns>
    /// True if another agent uses this member's name. False if none does, or if PostgreSQL starts before the check
    /// completes. The running server then needs the HA loop at once, and the result of the check is handled later.
    /// </returns>
    private async Task<bool> IsNameTakenAsync(CancellationToken cancellationToken)
    {
        var isTaken = nameCheck.IsTakenAsync(cancellationToken);
        if (await Task.WhenAny(isTaken, nameCheck.LeaseMonitoringStarted) != isTaken)
        {
            // The first probe was inconclusive. Behind NAT or a proxy, only a response from this process proves that
            // the published address is its own, so start the REST API to answer the next probe.
            await rest.StartAsync(cancellationToken);
        }

        while (!isTaken.IsCompleted)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (postgres.Latest.IsRunning)
            {
                return false;
            }

            postgres.RequestProbe();
            context.Service.ReportProgress("checking whether another agent has this member's name", DcsTimeout);
            await Task.WhenAny(isTaken, Task.Delay(ServerPollInterval, context.Clock, cancellationToken));
        }

        return await isTaken;
    }

    /// <summary>
    /// Waits indefinitely for the DCS, because only the DCS shows which node is the leader. Stops waiting if PostgreSQL
    /// is started in the meantime, for example by hand, because a running server needs the HA loop.
    /// </summary>
    /// <param name="needsLoop">Whether the server is in a state in which the agent must not wait.</param>
    /// <returns>The cluster state; null if the server needs the HA loop.</returns>
    private async Task<ClusterState?> WaitForDcsAsync(
        Func<PostgresReading, bool> needsLoop,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            postgres.RequestProbe();
            var reading = await dcs.ReadAsync(Instant.Now(context.Clock) + DcsTimeout, cancellationToken);
            if (reading is DcsReading.Available answered)
            {
                return answered.Cluster;
            }

            if (needsLoop(postgres.Latest))
            {
                return null;
            }

            if (dcs.ConfigurationError is { } error)
            {
                throw error; // Waiting would not help, and no local server needs this agent.
            }

            var failure = dcs.LastFailure;
            HostLog.WaitingForDcs(context.Logger, dcs.Name, failure);
            context.Service.ReportProgress($"waiting on {dcs.Name} ({failure})", DcsTimeout);
            await rest.TryPrepareAsync(cancellationToken);
        }
    }
}
