using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Cluster;

/// <summary>
/// A client that tries to write to every server every 20 to 200 ms, regardless of which node is the leader.
/// </summary>
internal sealed class SimClient(SimCluster cluster)
{
    public const string Host = "client";

    private readonly Dictionary<SimNode, SimSession> _sessions = [];
    private readonly SimRandom _random = cluster.World.CreateRandom("clients");

    /// <summary>Raised before each round of writes.</summary>
    public event Action? AboutToWrite;

    public long Attempts { get; private set; }

    public void Start() => ScheduleNextRound();

    /// <summary>Sends half of the writes over a new connection and half over a persistent one.</summary>
    private void Write(SimNode node)
    {
        if (node.Server.Instance is not { IsInRecovery: false })
        {
            return;
        }

        if (_sessions.GetValueOrDefault(node) is not { IsOpen: true } session)
        {
            session = node.Server.Connect(Host);
            if (session is not null)
            {
                _sessions[node] = session;
            }
        }

        if (_random.NextBool(0.5) || session is null)
        {
            node.Server.TryWrite(Host, static _ => { });
        }
        else
        {
            session.TryWrite(static _ => { });
        }
    }

    private void ScheduleNextRound() => cluster.World.Time.After(_random.Milliseconds(20, 200), () =>
        {
            AboutToWrite?.Invoke();
            foreach (var node in cluster.Nodes)
            {
                Attempts++;
                Write(node);
            }

            ScheduleNextRound();
        });
}
