using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Dcs.Etcd;
using HaAgent.Rest;
using HaAgent.Runtime;
using HaAgent.Systemd;

namespace HaAgent;

/// <summary>
/// Decides whether a node without a running server may join its cluster. The DCS must be reachable, and no other agent
/// may use the same member name.
/// </summary>
internal sealed class Joining(
    EtcdDcs dcs,
    OldStoreGate oldStore,
    IPostgresServer postgres,
    NameCheck name,
    StartupContext context
)
{
    private static readonly TimeSpan StorePatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ServerPollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Waits until the node may join or is refused.</summary>
    /// <param name="rest">Started early if the name check needs it.</param>
    /// <returns>Null if the node may join; otherwise the exit code of the process.</returns>
    /// <exception cref="ConfigurationException">
    /// The DCS rejects this agent's credentials, or the cluster uses the etcd v2 API.
    /// </exception>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was canceled.</exception>
    public async Task<int?> RefusedWithAsync(RestService rest, CancellationToken stop)
    {
        var cluster = await WaitForStoreAsync(stop);
        while (cluster is not null && oldStore.IsNeeded && !await oldStore.IsOpenAsync(cluster, stop))
        {
            await oldStore.PauseAsync(stop);
            cluster = await WaitForStoreAsync(stop);
        }

        if (cluster is null)
        {
            var isTaken = name.IsTakenBesideServerAsync(stop);
            await oldStore.PassBesideServerAsync(stop);
            return await isTaken ? ExitCodes.ConfigurationError : null;
        }

        return await IsNameTakenAsync(rest, stop) ? ExitCodes.ConfigurationError : null;
    }

    /// <returns>
    /// Also false if PostgreSQL starts in the meantime. The server then needs the HA loop at once, and the result of
    /// the check is handled later.
    /// </returns>
    private async Task<bool> IsNameTakenAsync(RestService rest, CancellationToken stop)
    {
        var isTaken = name.IsTakenAsync(stop);
        if (await Task.WhenAny(isTaken, name.Undecided) != isTaken)
        {
            // Behind NAT or a proxy, only a response from this process proves that the published address is its own.
            await rest.StartAsync(stop);
        }

        while (!isTaken.IsCompleted)
        {
            stop.ThrowIfCancellationRequested();
            if (postgres.Latest.IsRunning)
            {
                return false;
            }

            postgres.ProbeSoon();
            context.Service.TurnCompleted("checking whether another agent has this member's name", StorePatience);
            await Task.WhenAny(isTaken, Task.Delay(ServerPollInterval, context.Clock, stop));
        }

        return await isTaken;
    }

    /// <summary>
    /// Waits indefinitely for the DCS, because the leader is unknown without it. Stops waiting if PostgreSQL starts in
    /// the meantime, for example by hand, because a running server needs the HA loop.
    /// </summary>
    /// <returns>The cluster state; null if PostgreSQL is now running.</returns>
    private async Task<ClusterState?> WaitForStoreAsync(CancellationToken stop)
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            postgres.ProbeSoon();
            var reading = await dcs.ReadAsync(Instant.Now(context.Clock) + StorePatience, stop);
            if (reading is DcsReading.Answered answered)
            {
                return answered.Cluster;
            }

            if (postgres.Latest.IsRunning)
            {
                return null;
            }

            if (dcs.LoginRefused is { } refused)
            {
                throw refused; // The rejection is definite, and no local server depends on this agent.
            }

            var failure = dcs.LastFailure;
            HostLog.WaitingForStore(context.Logger, failure);
            context.Service.TurnCompleted($"waiting on etcd ({failure})", StorePatience);
        }
    }
}
