using System.Globalization;
using Etcdserverpb;
using HaAgent.Dcs.Etcd;
using HaAgent.Simulation.Kernel;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>What the cluster has decided, in its one order, and the state that follows from it. Each member knows a beginning of it.</summary>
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

    /// <summary>Raised for each change of a key as it is made.</summary>
    public event Action<KeyChange>? KeyChanged;

    /// <summary>The newest leader has taken a command. No majority has it yet.</summary>
    public void Propose(SimCommand command) => _proposed.Add(command);

    /// <summary>A majority has everything that was proposed.</summary>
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

    /// <summary>A new leader has the first of what the last one was told and could not decide. The rest is lost, and nobody says so.</summary>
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
        var what = isEarly ? "is ended early" : "has expired";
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

        static string Named(KeyValue? key) => key?.Value.ToStringUtf8() ?? "nobody";
    }
}
