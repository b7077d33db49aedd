using System.Globalization;
using Etcdserverpb;
using HaAgent.Dcs.Etcd;
using HaAgent.Simulation.Kernel;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// The Raft log that all members share, and the state that results from it. Each member has applied a prefix of the
/// log.
/// </summary>
internal sealed class SimState
{
    private readonly SimEtcd _cluster;
    private readonly List<(SimCommand Command, SimResult Result)> _decided = [];
    private readonly List<SimCommand> _proposed = [];
    private SimStateMachine _machine;

    public SimState(SimEtcd cluster)
    {
        _cluster = cluster;
        (Store, _machine) = Empty();
    }

    public SimStore Store { get; private set; }

    public IReadOnlyList<(SimCommand Command, SimResult Result)> Decided => _decided;

    public bool RefusesWrites
    {
        get => _machine.RefusesWrites;
        set => _machine.RefusesWrites = value;
    }

    /// <summary>Raised for each change of a key, at the time of the commit.</summary>
    public event Action<KeyChange>? KeyChanged;

    /// <summary>Appends a command that the current leader has accepted but not yet replicated to a majority.</summary>
    public void Propose(SimCommand command) => _proposed.Add(command);

    /// <summary>Commits and applies all proposed commands.</summary>
    public void Decide()
    {
        var proposed = _proposed.ToArray();
        _proposed.Clear();
        foreach (var command in proposed)
        {
            Store.Cause = command.Kind == CommandKind.Revoke ? CauseOfEnd(command) : command.Cause;
            var result = _machine.Apply(command);
            if (result.Answer is TxnResponse response && EtcdTransactions.TookEffect(response))
            {
                command.Call?.Errand?.TookEffect(result.Revision);
            }

            _decided.Add((command, result));
        }
    }

    /// <summary>
    /// Keeps a random prefix of the uncommitted commands after a leader change. The rest are lost without an error.
    /// </summary>
    public void LoseSomeProposals(Chance chance)
    {
        if (_proposed.Count > 0)
        {
            var kept = chance.Below(_proposed.Count + 1);
            _proposed.RemoveRange(kept, _proposed.Count - kept);
        }
    }

    public void Restore(EtcdSnapshot snapshot)
    {
        var before = Store;
        (Store, _machine) = Empty();
        _decided.Clear();
        _proposed.Clear();
        Store.Load(snapshot);
        foreach (var path in before.Keys.Concat(Store.Keys).Select(key => key.Key.ToStringUtf8()).Distinct())
        {
            Raise(new(path, before.Find(path), Store.Find(path), before.Revision, new(ChangeCause.Rollback, "")));
        }
    }

    private (SimStore Store, SimStateMachine Machine) Empty()
    {
        var store = new SimStore(Raise);
        return (store, new(store, _cluster.Auth));
    }

    private KeyCause CauseOfEnd(SimCommand command)
    {
        if (command.Cause.Kind != ChangeCause.LeaseExpiry || !Store.Leases.ContainsKey(command.Lease))
        {
            return command.Cause;
        }

        var isEarly = _cluster.RaftLeader?.Server.Lessor.Left(command.Lease) > TimeSpan.Zero;
        var what = isEarly ? "is revoked early" : "has expired";
        _cluster.Note(string.Create(CultureInfo.InvariantCulture, $"lease {command.Lease:x} {what}"));
        _cluster.World.Count(isEarly ? "lease revoked early" : "lease expired");
        return isEarly ? new(ChangeCause.EarlyRevoke, "") : command.Cause;
    }

    private void Raise(KeyChange change)
    {
        var (before, after) = (change.Before, change.After);
        if (
            change.Path.EndsWith("/leader", StringComparison.Ordinal)
            && (Named(before) != Named(after) || before?.Lease != after?.Lease)
        )
        {
            _cluster.Note(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{change.Path}: {Named(before)} -> {Named(after)} by {change.Cause}, lease {after?.Lease ?? 0:x}"
                )
            );
        }

        KeyChanged?.Invoke(change);

        static string Named(KeyValue? key) => key?.Value.ToStringUtf8() ?? "(none)";
    }
}
