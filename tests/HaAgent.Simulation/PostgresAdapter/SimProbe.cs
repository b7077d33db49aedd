using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>
/// Runs the agent's status query on a persistent connection. The query always completes by its deadline.
/// </summary>
/// <remarks>An open connection needs only its backend. A new connection also needs a working postmaster.</remarks>
internal sealed class SimProbe(SimAdapterContext context)
{
    private SimServerInstance? _connectedInstance;
    private int _generation;
    private DateTimeOffset? _postmasterStartTime;
    private Timeline _highestTimeline;

    /// <summary>Runs the status query.</summary>
    /// <returns>The reading and the server version. The version is 0 if the query failed.</returns>
    public Task<(SqlReading Reading, int Version)> QueryAsync(SimServerInstance instance, Instant deadline)
    {
        var query = new PendingQuery(this, instance, context.Now);
        var remaining = deadline - query.StartedAt;
        if (remaining <= TimeSpan.Zero)
        {
            return Task.FromResult<(SqlReading, int)>((new SqlReading.Unknown("the deadline had passed"), 0));
        }

        query.Begin(remaining);
        return query.Result;
    }

    /// <summary>Runs the query without advancing time. Returns null if the server cannot respond immediately.</summary>
    public SqlReading? TryQueryImmediately(SimServerInstance instance) =>
        instance is { CanServeNewConnections: true, Server.Faults.DoesStatusQueryFail: false }
            ? KeepHighestTimeline(SimProbeQuery.Read(instance, context.Now))
            : null;

    private SqlReading.Answered KeepHighestTimeline(SqlReading.Answered reading)
    {
        if (_postmasterStartTime != reading.PostmasterStartTime || reading.Timeline > _highestTimeline)
        {
            _postmasterStartTime = reading.PostmasterStartTime;
            _highestTimeline = reading.Timeline;
        }

        return reading.InRecovery && reading.Timeline < _highestTimeline
            ? reading with
            {
                Timeline = _highestTimeline,
            }
            : reading;
    }

    private sealed class PendingQuery(SimProbe probe, SimServerInstance instance, Instant startedAt)
    {
        private readonly TaskCompletionSource<(SqlReading, int)> _result = new();
        private ScheduledEvent? _timer;

        public Instant StartedAt { get; } = startedAt;

        public Task<(SqlReading, int)> Result => _result.Task;

        private SimAdapterContext AdapterContext => probe.AdapterContext;

        public void Begin(TimeSpan remaining)
        {
            _timer = AdapterContext.Agent.After(
                AdapterContext.Agent.Host.ToSimulationTime(remaining) + TimeSpan.FromTicks(1),
                () =>
                    Complete(
                        new SqlReading.Unknown($"no response within {remaining.TotalSeconds:0.0} s"),
                        disconnect: true
                    )
            );
            instance.Backends.Died += OnDied;
            AdapterContext.Agent.After(AdapterContext.Random.Milliseconds(0.2, 1.5), Send);
        }

        private void Send()
        {
            if (instance.Backends.IsDead)
            {
                Complete(new SqlReading.Unknown("the connection is broken"), disconnect: true);
            }
            else if (probe._connectedInstance == instance && probe._generation == instance.Transactions.Generation)
            {
                instance.Backends.Deliver(Execute);
            }
            else if (instance.Postmaster.IsDead)
            {
                Complete(new SqlReading.Unknown("connection refused"), disconnect: true);
            }
            else
            {
                instance.Postmaster.Deliver(Connect);
            }
        }

        private void Connect()
        {
            if (!instance.AcceptsConnections)
            {
                ReturnToAgent(() => Complete(new SqlReading.Rejecting(StartedAt), disconnect: true));
                return;
            }

            instance.ConnectedAgent = AdapterContext.Agent;
            probe._connectedInstance = instance;
            probe._generation = instance.Transactions.Generation;
            instance.Backends.Deliver(Execute);
        }

        private void Execute()
        {
            if (
                probe._connectedInstance != instance
                || probe._generation != instance.Transactions.Generation
                || instance.Server.Directory.Branch is null
            )
            {
                ReturnToAgent(() =>
                    Complete(new SqlReading.Unknown("57P01: terminating connection"), disconnect: true)
                );
                return;
            }

            if (instance.Server.Faults.DoesStatusQueryFail)
            {
                ReturnToAgent(() => Complete(new SqlReading.Unknown("53200: out of memory"), disconnect: true));
                return;
            }

            var reading = SimProbeQuery.Read(instance, StartedAt);
            ReturnToAgent(() => Complete(probe.KeepHighestTimeline(reading), disconnect: false));
        }

        private void OnDied() =>
            ReturnToAgent(() => Complete(new SqlReading.Unknown("the connection is broken"), disconnect: true));

        private void ReturnToAgent(Action action) =>
            AdapterContext.Agent.After(AdapterContext.Random.Milliseconds(0.1, 1.5), action);

        private void Complete(SqlReading reading, bool disconnect)
        {
            if (_result.Task.IsCompleted)
            {
                return;
            }

            _timer?.Cancel();
            instance.Backends.Died -= OnDied;
            if (disconnect && probe._connectedInstance == instance)
            {
                probe._connectedInstance = null;
            }

            _result.TrySetResult(
                (
                    reading,
                    reading is SqlReading.Answered ? SimProbeQuery.GetVersionNumber(instance.Server.Environment) : 0
                )
            );
        }
    }

    private SimAdapterContext AdapterContext => context;
}
