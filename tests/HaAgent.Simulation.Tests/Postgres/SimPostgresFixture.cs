using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;
using HaAgent.Simulation.PostgresAdapter;

namespace HaAgent.Simulation.Tests.Postgres;

/// <summary>
/// Three simulated PostgreSQL servers, each with an agent process. The agents run no HA loop. Instead, a test directly
/// calls the adapter through which an agent controls its server.
/// </summary>
internal sealed class SimPostgresFixture
{
    private const int MaxEvents = 3_000_000;
    private readonly Dictionary<string, SimProcess> _agents = [];

    public SimPostgresFixture(ulong seed = 1)
    {
        World = new(seed) { Log = { KeepsText = true } };
        Environment = new(World);
        A = CreateServer("a");
        B = CreateServer("b");
        C = CreateServer("c");
    }

    public SimWorld World { get; }
    public SimPostgresEnvironment Environment { get; }
    public SimPostgresServer A { get; }
    public SimPostgresServer B { get; }
    public SimPostgresServer C { get; }

    public SimHost Client
    {
        get => field ??= new(World, "client");
    }

    /// <summary>
    /// Creates a cluster in which A is the primary, and B and C stream from it through their own slots.
    /// </summary>
    public static SimPostgresFixture CreateStreaming(ulong seed = 1, Action<SimPostgresFixture>? configure = null)
    {
        var cluster = new SimPostgresFixture(seed);
        configure?.Invoke(cluster);
        cluster.Bootstrap();
        cluster.AddStandby(cluster.B);
        cluster.AddStandby(cluster.C);
        cluster.RunFor(1);
        return cluster;
    }

    public void Bootstrap()
    {
        var adapter = CreateAdapter(A);
        Assert.True(Await(adapter.InitializeAsync(NoCancellation)).Succeeded);
        Assert.Equal(StartOutcome.Running, Start(A, asPrimary: true).Outcome);
        Assert.True(Await(adapter.CompleteBootstrapAsync(NoCancellation)).Succeeded);
    }

    /// <summary>Clones a standby from A and waits until it streams.</summary>
    public void AddStandby(SimPostgresServer standby)
    {
        Assert.True(
            Await(
                CreateAdapter(A).ChangeSlotsAsync([new SlotChange.CreatePhysical(standby.Name)], NoCancellation)
            ).Succeeded
        );
        Assert.Equal("", Await(CreateAdapter(standby).CreateReplicaAsync(new(ToUpstream(A)), NoCancellation)).Detail);
        Assert.Equal(StartOutcome.Running, Start(standby, asPrimary: false, A).Outcome);
        RunUntil(() => standby.Instance?.Receiver.IsStreaming == true, 30);
    }

    public static CancellationToken NoCancellation => CancellationToken.None;

    public static Upstream ToUpstream(SimPostgresServer server) => new(new(server.Name), server.ConnUrl);

    /// <summary>
    /// Creates a new adapter for the server's agent. The adapter reads the server's current state when it is created.
    /// </summary>
    public SimPostgresAdapter CreateAdapter(SimPostgresServer server) =>
        new(server, GetAgentProcess(server), new SimClock(GetAgentProcess(server)));

    public SimProcess GetAgentProcess(SimPostgresServer server)
    {
        if (!_agents.TryGetValue(server.Name, out var agent) || agent.IsDead)
        {
            _agents[server.Name] = agent = server.Host.Start("agent");
        }

        return agent;
    }

    public Instant Now(SimPostgresServer server) => Instant.Now(new SimClock(GetAgentProcess(server)));

    public StartResult Start(SimPostgresServer server, bool asPrimary, SimPostgresServer? follow = null) =>
        Await(
            CreateAdapter(server)
                .StartAsync(
                    new(asPrimary, follow is null ? null : ToUpstream(follow)),
                    Instant.Never,
                    TimeSpan.FromMinutes(1),
                    NoCancellation
                )
        );

    public SqlReading.Answered Query(SimPostgresServer server) =>
        Assert.IsType<SqlReading.Answered>(
            Await(CreateAdapter(server).ProbeAsync(Now(server) + TimeSpan.FromSeconds(1), NoCancellation)).Sql
        );

    public T Await<T>(Task<T> task)
    {
        RunUntil(() => task.IsCompleted, 600);
        return task.GetAwaiter().GetResult();
    }

    public void RunFor(double seconds) => RunUntil(() => false, seconds, mustHold: false);

    /// <summary>
    /// Advances virtual time until the condition holds, for at most <paramref name="seconds"/>. If
    /// <paramref name="mustHold"/> is true, a timeout fails the test.
    /// </summary>
    public void RunUntil(Func<bool> condition, double seconds, bool mustHold = true)
    {
        var previousContext = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var until = World.Time.Now + TimeSpan.FromSeconds(seconds);
            for (var i = 0; i < MaxEvents && !condition(); i++)
            {
                if (!World.Time.RunNext(until))
                {
                    break;
                }
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(previousContext);
        }

        Assert.True(!mustHold || condition(), $"the condition is still false after {seconds} s\n{World.Log.Text}");
    }

    /// <summary>Promotes a standby through its agent and waits until it accepts writes.</summary>
    public void Promote(SimPostgresServer standby)
    {
        Assert.Equal("", Await(CreateAdapter(standby).PromoteAsync(default, Instant.Never, NoCancellation)).Detail);
        RunUntil(() => standby.IsWritable, 60);
    }

    /// <summary>
    /// Writes to a server. Returns the acknowledgement, or null if none arrives within <paramref name="seconds"/>.
    /// </summary>
    public CommitAck? Write(SimPostgresServer server, double seconds = 1)
    {
        CommitAck? ack = null;
        server.TryWrite(Client.Name, received => ack = received);
        RunUntil(() => ack is not null, seconds, mustHold: false);
        return ack;
    }

    private SimPostgresServer CreateServer(string name) => new(Environment, new(World, name), name);
}
