using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Dcs.Etcd;
using HaAgent.Rest;
using HaAgent.Systemd;

namespace HaAgent;

/// <summary>
/// Decides whether a node without a server may join its cluster. The store must have answered, and no other agent may have the same name.
/// </summary>
internal sealed class Joining(
    EtcdDcs dcs,
    OldStoreGate oldStore,
    IPostgresServer postgres,
    NameCheck name,
    ServiceStatus service,
    TimeProvider clock,
    ILogger logger
)
{
    private static readonly TimeSpan StorePatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ServerPollInterval = TimeSpan.FromSeconds(1);

    /// <param name="rest">Started early if the name check needs it.</param>
    /// <returns>Null: it may. Otherwise the exit code of the process.</returns>
    /// <exception cref="ConfigurationException">The store does not let this agent in.</exception>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was signalled.</exception>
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
            return await isTaken ? 1 : null;
        }

        return await IsNameTakenAsync(rest, stop) ? 1 : null;
    }

    /// <returns>False also if a server starts meanwhile: it needs the loop, which gets the answer later.</returns>
    private async Task<bool> IsNameTakenAsync(RestService rest, CancellationToken stop)
    {
        var isTaken = name.IsTakenAsync(stop);
        if (await Task.WhenAny(isTaken, name.Undecided) != isTaken)
        {
            // Behind NAT or a proxy, only an answer from this process shows that the published address is its own.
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
            service.TurnCompleted("checking whether another agent has this member's name", StorePatience);
            await Task.WhenAny(isTaken, Task.Delay(ServerPollInterval, clock, stop));
        }

        return await isTaken;
    }

    /// <summary>
    /// Without the store nobody knows who leads. So it waits as long as necessary, and says so. If a server starts in the meantime, by hand or
    /// late, it needs an agent that looks after it.
    /// </summary>
    /// <returns>Null: a server runs here now.</returns>
    private async Task<ClusterState?> WaitForStoreAsync(CancellationToken stop)
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            postgres.ProbeSoon();
            var reading = await dcs.ReadAsync(Instant.Now(clock) + StorePatience, stop);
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
                throw refused; // a definite refusal, and no server here needs an agent
            }

            var failure = dcs.LastFailure;
            HostLog.WaitingForStore(logger, failure);
            service.TurnCompleted($"waiting on etcd ({failure})", StorePatience);
        }
    }
}
