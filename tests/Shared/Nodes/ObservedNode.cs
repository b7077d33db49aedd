using HaAgent.Core;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

/// <summary>
/// A test node that updates its state from each simulated reading, as the HA loop does. By default, the readings are
/// one second apart.
/// </summary>
internal sealed class ObservedNode
{
    /// <summary>
    /// An LSN at which a WAL record can end, unlike <see cref="Given.DefaultLsn"/>, which is at a page boundary.
    /// </summary>
    public const ulong StartLsn = 0x5000100;

    public ObservedNode(Given given)
    {
        View = given.WithCluster(c => c with { Mark = new(ClusterId: 7, Version: new(100)) });
        WithDirectory(d => d with { CopyId = "first" });
    }

    public NodeView View { get; private set; }

    public NodeRecord Record => View.State.Data.Record;

    public Decision Decision => Decider.Decide(View).Decision;

    public ObservedNode Observe(Func<Given, Given> change, int seconds = 1)
    {
        NodeView view = change(Given.From(View with { At = View.At + TimeSpan.FromSeconds(seconds) }));
        View = view with { State = StateAfter.Readings(view) };
        return this;
    }

    public ObservedNode WithDcs(Func<ClusterState, ClusterState> change) => Observe(given => given.WithCluster(change));

    public ObservedNode WithDirectory(Func<DataDirectory.Initialized, DataDirectory.Initialized> change) =>
        Observe(given => given.WithDirectory(change(given.Build().Directory()!)), seconds: 0);

    /// <summary>Applies a new probe of the running server.</summary>
    public ObservedNode Probe(Func<SqlReading.Answered, SqlReading.Answered> change, int seconds = 1) =>
        Observe(
            given =>
                given.With(current =>
                    current with
                    {
                        Postgres = current.Postgres with
                        {
                            Sql = change(current.Sql()! with { QueriedAt = current.At }),
                        },
                    }
                ),
            seconds
        );

    public ObservedNode ReplayTo(ulong lsn) => Probe(sql => sql with { Received = new(lsn), Replayed = new(lsn) });

    public ObservedNode FlushTo(ulong lsn) => Probe(sql => sql with { Flushed = new(lsn) });

    /// <summary>Stops the server, with its WAL ending at the given position.</summary>
    public ObservedNode StopAt(ulong lsn, uint timeline = 1) =>
        Observe(given =>
            given.With(current =>
                current with
                {
                    Postgres = current.Postgres with
                    {
                        Process = new ServerProcess.None(current.At),
                        Directory = current.Directory()! with { WalEnd = new WalPosition(new(timeline), new(lsn)) },
                    },
                }
            )
        );

    /// <summary>
    /// Simulates a restart of the agent. All state is lost, except the node record that the agent saves to disk.
    /// </summary>
    public ObservedNode RestartAgent(Func<Given, Given> meanwhile) =>
        Observe(given =>
            meanwhile(given).WithState(state => new NodeState().Apply(new RecordLoaded(state.Data.Record)))
        );
}
