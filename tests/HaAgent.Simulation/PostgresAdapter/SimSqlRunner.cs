using HaAgent.Model.Values;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>Runs one SQL operation on a new connection to the local server or a remote one, with a timeout.</summary>
internal sealed class SimSqlRunner(SimAdapterContext context)
{
    /// <summary>The error when the host responds, but no server runs on it.</summary>
    public static readonly ErrorMessage ConnectionRefused = new("connection refused");

    private static readonly ErrorMessage TooManyConnections = new("53300: too many connections");
    private static readonly ErrorMessage NotAccepting = new("57P03: the database system is not accepting connections");
    private static readonly ErrorMessage Terminated = new("57P01: terminating connection due to administrator command");

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Returns whether the error is a response of a running server, and not a network error.</summary>
    public static bool IsServerError(ErrorMessage? error) =>
        error == TooManyConnections || error == NotAccepting || error == Terminated;

    /// <summary>Runs an operation on the local server.</summary>
    /// <param name="work">Runs in a backend, and calls its second argument when it has finished.</param>
    public Task<ErrorMessage?> RunLocalAsync(
        TimeSpan timeout,
        Action<SimServerInstance, Action> work,
        CancellationToken cancellationToken
    ) =>
        context.Server.Instance is { } instance
            ? RunAsync(instance, timeout, work, cancellationToken)
            : Task.FromResult<ErrorMessage?>(ConnectionRefused);

    /// <summary>Runs an operation on a remote server.</summary>
    /// <returns>An error message, or null if <paramref name="work"/> ran on the remote server.</returns>
    public async Task<ErrorMessage?> RunRemoteAsync(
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
            return TooManyConnections;
        }

        return remote.Instance is not { } instance
            ? ConnectionRefused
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

    private async Task<ErrorMessage?> RunAsync(
        SimServerInstance instance,
        TimeSpan timeout,
        Action<SimServerInstance, Action> work,
        CancellationToken cancellationToken
    )
    {
        var hasEnded = false;
        ErrorMessage? problem = null;
        var deadline = context.Now + timeout;
        instance.Backends.Died += OnBroken;
        var generation = -1;
        context.Agent.After(context.Random.Milliseconds(0.5, 4), Connect);
        try
        {
            var isCompleted = await context
                .WaitUntilAsync(() => hasEnded ? true : null, deadline, cancellationToken)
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
                Complete(ConnectionRefused);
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
                    Complete(NotAccepting);
                }
            });
        }

        void Work()
        {
            if (generation != instance.Transactions.Generation || instance.Server.Directory.Branch is null)
            {
                Complete(Terminated);
            }
            else
            {
                work(instance, () => Complete(null));
            }
        }

        void OnBroken() => Complete("the connection is broken");

        void Complete(ErrorMessage? error) => context.Agent.After(context.Random.Milliseconds(0.1, 1), () =>
            {
                if (!hasEnded)
                {
                    hasEnded = true;
                    problem = error;
                    context.WakeWaiters();
                }
            });
    }
}
