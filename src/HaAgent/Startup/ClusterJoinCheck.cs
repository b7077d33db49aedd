using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Dcs.Etcd;
using HaAgent.Logging;
using HaAgent.Rest;
using HaAgent.Runtime;

namespace HaAgent.Startup;

/// <summary>
/// Decides whether a node without a running server may join its cluster. The DCS must be reachable, and no other agent
/// may use the same member name.
/// </summary>
internal sealed class ClusterJoinCheck(
    EtcdDcs dcs,
    EtcdV2Check etcdV2Check,
    IPostgresServer postgres,
    DuplicateNameCheck nameCheck,
    StartupContext context
)
{
    private static readonly TimeSpan DcsTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ServerPollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Waits until the node may join or is refused.</summary>
    /// <param name="rest">Started early if the name check needs it.</param>
    /// <returns>Null if the node may join; otherwise the exit code of the process.</returns>
    /// <exception cref="ConfigurationException">
    /// The DCS rejects this agent's credentials, or the cluster uses the etcd v2 API.
    /// </exception>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was canceled.</exception>
    public async Task<int?> RunAsync(RestService rest, CancellationToken cancellationToken)
    {
        var cluster = await WaitForDcsAsync(cancellationToken);
        while (
            cluster is not null
            && etcdV2Check.IsNeeded
            && !await etcdV2Check.CanProceedAsync(cluster, cancellationToken)
        )
        {
            await etcdV2Check.WaitBeforeRetryAsync(cancellationToken);
            cluster = await WaitForDcsAsync(cancellationToken);
        }

        if (cluster is null)
        {
            var isTaken = nameCheck.IsTakenWithRunningServerAsync(cancellationToken);
            await etcdV2Check.WaitWithRunningServerAsync(cancellationToken);
            return await isTaken ? ExitCodes.ConfigurationError : null;
        }

        return await IsNameTakenAsync(rest, cancellationToken) ? ExitCodes.ConfigurationError : null;
    }

    /// <returns>
    /// Also false if PostgreSQL starts in the meantime. The server then needs the HA loop at once, and the result of
    /// the check is handled later.
    /// </returns>
    private async Task<bool> IsNameTakenAsync(RestService rest, CancellationToken cancellationToken)
    {
        var isTaken = nameCheck.IsTakenAsync(cancellationToken);
        if (await Task.WhenAny(isTaken, nameCheck.Undecided) != isTaken)
        {
            // Behind NAT or a proxy, only a response from this process proves that the published address is its own.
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
            context.Service.OnCycleCompleted("checking whether another agent has this member's name", DcsTimeout);
            await Task.WhenAny(isTaken, Task.Delay(ServerPollInterval, context.Clock, cancellationToken));
        }

        return await isTaken;
    }

    /// <summary>
    /// Waits indefinitely for the DCS, because the leader is unknown without it. Stops waiting if PostgreSQL starts in
    /// the meantime, for example by hand, because a running server needs the HA loop.
    /// </summary>
    /// <returns>The cluster state; null if PostgreSQL is now running.</returns>
    private async Task<ClusterState?> WaitForDcsAsync(CancellationToken cancellationToken)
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

            if (postgres.Latest.IsRunning)
            {
                return null;
            }

            if (dcs.LoginError is { } loginError)
            {
                throw loginError; // The rejection is definite, and no local server depends on this agent.
            }

            var failure = dcs.LastFailure;
            HostLog.WaitingForDcs(context.Logger, failure);
            context.Service.OnCycleCompleted($"waiting on etcd ({failure})", DcsTimeout);
        }
    }
}
