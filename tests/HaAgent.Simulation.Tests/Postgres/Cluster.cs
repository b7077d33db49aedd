using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

/// <summary>
/// Three simulated servers, each with an agent process. There is no HA loop; the test calls the adapters directly.
/// </summary>
internal sealed class Cluster
{
    private const int Limit = 3_000_000;
    private readonly Dictionary<string, SimProcess> _agents = [];

    public Cluster(ulong seed = 1)
    {
        World = new(seed) { Journal = { Keeps = true } };
        History = new(World);
        A = Add("a");
        B = Add("b");
        C = Add("c");
    }

    public SimWorld World { get; }
    public SimHistory History { get; }
    public SimServer A { get; }
    public SimServer B { get; }
    public SimServer C { get; }

    public SimHost Client
    {
        get => field ??= new(World, "client");
    }

    /// <summary>
    /// Creates a cluster in which A is the primary, and B and C stream from it through their own slots.
    /// </summary>
    public static Cluster Founded(ulong seed = 1, Action<Cluster>? first = null)
    {
        var cluster = new Cluster(seed);
        first?.Invoke(cluster);
        cluster.Found();
        cluster.Join(cluster.B);
        cluster.Join(cluster.C);
        cluster.Run(1);
        return cluster;
    }

    public void Found()
    {
        var port = Port(A);
        Assert.True(Await(port.InitializeAsync(Never)).Done);
        Assert.Equal(StartOutcome.Running, Start(A, asPrimary: true).Outcome);
        Assert.True(Await(port.FinishInitializeAsync(Never)).Done);
    }

    /// <summary>Clones a standby from A and waits until it streams.</summary>
    public void Join(SimServer standby)
    {
        Assert.True(Await(Port(A).ChangeSlotsAsync([new SlotChange.CreatePhysical(standby.Name)], Never)).Done);
        Assert.Equal("", Await(Port(standby).CloneAsync(new(Of(A)), Never)).Detail);
        Assert.Equal(StartOutcome.Running, Start(standby, asPrimary: false, A).Outcome);
        Until(() => standby.Run?.Receiver.IsStreaming == true, 30);
    }

    public static CancellationToken Never => CancellationToken.None;

    public static Upstream Of(SimServer server) => new(new(server.Name), server.ConnUrl);

    /// <summary>Creates a new adapter for the server's agent. It starts with a fresh reading.</summary>
    public SimPostgres Port(SimServer server) => new(server, Agent(server), new SimClock(Agent(server)));

    public SimProcess Agent(SimServer server)
    {
        if (!_agents.TryGetValue(server.Name, out var agent) || agent.IsDead)
        {
            _agents[server.Name] = agent = server.Host.Start("agent");
        }

        return agent;
    }

    public Instant Now(SimServer server) => Instant.Now(new SimClock(Agent(server)));

    public StartResult Start(SimServer server, bool asPrimary, SimServer? follow = null) =>
        Await(
            Port(server)
                .StartAsync(
                    new(asPrimary, follow is null ? null : Of(follow)),
                    Instant.Never,
                    TimeSpan.FromMinutes(1),
                    Never
                )
        );

    public SqlReading.Answered Ask(SimServer server) =>
        Assert.IsType<SqlReading.Answered>(
            Await(Port(server).ProbeAsync(Now(server) + TimeSpan.FromSeconds(1), Never)).Sql
        );

    public T Await<T>(Task<T> task)
    {
        Until(() => task.IsCompleted, 600);
        return task.GetAwaiter().GetResult();
    }

    public void Run(double seconds) => Until(() => false, seconds, mustHold: false);

    /// <summary>
    /// Advances virtual time until the condition holds. The test fails on a timeout if <paramref name="mustHold"/> is
    /// true.
    /// </summary>
    public void Until(Func<bool> holds, double seconds, bool mustHold = true)
    {
        var before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var until = World.Time.Now + TimeSpan.FromSeconds(seconds);
            for (var i = 0; i < Limit && !holds(); i++)
            {
                if (!World.Time.RunNext(until))
                {
                    break;
                }
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }

        Assert.True(!mustHold || holds(), $"the condition is still false after {seconds} s\n{World.Journal.Text}");
    }

    /// <summary>Promotes a standby through its agent and waits until it accepts writes.</summary>
    public void Promote(SimServer standby)
    {
        Assert.Equal("", Await(Port(standby).PromoteAsync(default, Instant.Never, Never)).Detail);
        Until(() => standby.IsWritable, 60);
    }

    /// <summary>Writes to a server and returns the acknowledgement, or null on a timeout.</summary>
    public Ack? Write(SimServer server, double seconds = 1)
    {
        Ack? ack = null;
        server.TryWrite(Client.Name, answer => ack = answer);
        Until(() => ack is not null, seconds, mustHold: false);
        return ack;
    }

    private SimServer Add(string name) => new(History, new(World, name), name);
}
