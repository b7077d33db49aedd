using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>Runs one SQL operation on a new connection to the local server or a remote one, with a timeout.</summary>
internal sealed class SimSqlRunner(SimAdapterContext context)
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Runs an operation on the local server.</summary>
    /// <param name="work">Runs in a backend, and calls its second argument when it has finished.</param>
    /// <returns>An error message, or null on success.</returns>
    public Task<string?> RunLocalAsync(
        TimeSpan timeout,
        Action<SimServerInstance, Action> work,
        CancellationToken cancellationToken
    ) =>
        context.Server.Instance is { } instance
            ? RunAsync(instance, timeout, work, cancellationToken)
            : Task.FromResult<string?>("connection refused");

    /// <summary>Runs an operation on a remote server.</summary>
    /// <returns>An error message, or null if <paramref name="work"/> ran on the remote server.</returns>
    public async Task<string?> RunRemoteAsync(
        string url,
        TimeSpan timeout,
        Action<SimServerInstance> work,
        CancellationToken cancellationToken
    )
    {
        var connectTimeout = timeout < ConnectTimeout ? timeout : ConnectTimeout;
        var deadline = context.Now + connectTimeout;
        var network = context.Server.World.Network;
        var localHost = context.Server.Host.Name;
        await context.RandomDelayAsync(1, 6).ConfigureAwait(false);
        if (
            context.Server.Environment.Find(url) is not { } remote
            || !network.AreConnected(localHost, remote.Host.Name)
        )
        {
            await context.DelayAsync(deadline - context.Now, cancellationToken).ConfigureAwait(false);
            return "the connection timed out";
        }

        if (remote is { Instance: not null, Faults.DoRemoteQueriesFail: true })
        {
            return "53300: too many connections";
        }

        return remote.Instance is not { } instance
            ? "connection refused"
            : await RunAsync(
                    instance,
                    connectTimeout,
                    (remoteInstance, done) =>
                    {
                        if (network.AreConnected(localHost, remote.Host.Name))
                        {
                            work(remoteInstance);
                            done();
                        }
                    },
                    cancellationToken
                )
                .ConfigureAwait(false);
    }

    private async Task<string?> RunAsync(
        SimServerInstance instance,
        TimeSpan timeout,
        Action<SimServerInstance, Action> work,
        CancellationToken cancellationToken
    )
    {
        // The empty string means that the operation is still in progress.
        string? problem = "";
        var deadline = context.Now + timeout;
        instance.Backends.Died += OnBroken;
        var generation = -1;
        context.Agent.After(context.Random.Milliseconds(0.5, 4), Connect);
        try
        {
            var isCompleted = await context
                .WaitUntilAsync(() => problem is not "" ? true : null, deadline, cancellationToken)
                .ConfigureAwait(false);
            return isCompleted ? problem : "PostgreSQL did not respond in time";
        }
        finally
        {
            instance.Backends.Died -= OnBroken;
        }

        void Connect()
        {
            if (instance.Postmaster.IsDead)
            {
                Complete("connection refused");
                return;
            }

            instance.Postmaster.Deliver(() =>
            {
                if (instance.AcceptsConnections)
                {
                    generation = instance.Transactions.Generation;
                    instance.Backends.Deliver(Work);
                }
                else
                {
                    Complete("57P03: the database system is not accepting connections");
                }
            });
        }

        void Work()
        {
            if (generation != instance.Transactions.Generation || instance.Server.Directory.Branch is null)
            {
                Complete("57P01: terminating connection due to administrator command");
            }
            else
            {
                work(instance, () => Complete(null));
            }
        }

        void OnBroken() => Complete("the connection is broken");

        void Complete(string? error) => context.Agent.After(context.Random.Milliseconds(0.1, 1), () =>
            {
                if (problem is "")
                {
                    problem = error;
                    context.WakeWaiters();
                }
            });
    }
}
