using HaAgent.Core.Cluster;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Evidence;

/// <summary>A node whose state follows from a series of readings, one second apart.</summary>
internal sealed class ObservedNode
{
    /// <summary>An LSN at the end of a record. <see cref="Given.Here"/> is at a page boundary.</summary>
    public const ulong Start = 0x5000100;

    public ObservedNode(Given given)
    {
        View = given.Store(c => c with { Mark = new(ClusterId: 7, Revision: 100) });
        WithDirectory(d => d with { CopyId = "first" });
    }

    public NodeView View { get; private set; }

    public NodeRecord Record => View.State.Data.Record;

    public Decision Decision => Decider.Decide(View).Decision;

    public ObservedNode Observe(Func<Given, Given> change, int seconds = 1)
    {
        NodeView view = change(Given.Of(View with { At = View.At + TimeSpan.FromSeconds(seconds) }));
        View = view with { State = After.Readings(view) };
        return this;
    }

    public ObservedNode WithDcs(Func<ClusterState, ClusterState> change) => Observe(given => given.Store(change));

    public ObservedNode WithDirectory(Func<DataDirectory.Initialized, DataDirectory.Initialized> change) =>
        Observe(given => given.Directory(change(given.Build().Directory()!)), seconds: 0);

    /// <summary>Applies a new probe of the running server.</summary>
    public ObservedNode Probe(Func<SqlReading.Answered, SqlReading.Answered> change, int seconds = 1) =>
        Observe(
            given =>
                given.With(v =>
                    v with
                    {
                        Postgres = v.Postgres with { Sql = change(v.Sql()! with { AskedAt = v.At }) },
                    }
                ),
            seconds
        );

    public ObservedNode ReplayTo(ulong lsn) => Probe(sql => sql with { Received = new(lsn), Replayed = new(lsn) });

    public ObservedNode FlushTo(ulong lsn) => Probe(sql => sql with { Flushed = new(lsn) });

    /// <summary>Stops the server, with its WAL ending at the given position.</summary>
    public ObservedNode StopAt(ulong lsn, uint timeline = 1) =>
        Observe(given =>
            given.With(v =>
                v with
                {
                    Postgres = v.Postgres with
                    {
                        Process = new ServerProcess.None(v.At),
                        Directory = v.Directory()! with { WalEnd = new WalPosition(new(timeline), new(lsn)) },
                    },
                }
            )
        );

    /// <summary>Restarts the agent with the node record that it saved.</summary>
    public ObservedNode RestartAgent(Func<Given, Given> meanwhile) =>
        Observe(given => meanwhile(given).State(state => new NodeState().After(new RecordLoaded(state.Data.Record))));
}
