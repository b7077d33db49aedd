using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>Describes a response that was dropped after etcd had processed the request.</summary>
/// <param name="Host">The host of the client.</param>
/// <param name="Applied">True if the request changed etcd's state.</param>
/// <param name="Breaks">True if the client saw a connection reset; false if it received nothing.</param>
internal sealed record LostReply(string Host, Type Request, bool Applied, bool Breaks);

/// <summary>
/// Injects the etcd faults that are not host or network faults, and performs operator actions on etcd.
/// </summary>
internal sealed class SimFaults(SimEtcd cluster)
{
    private readonly List<Awaited> _awaited = [];
    private readonly Chance _chance = cluster.World.Stream("etcd faults");

    public event Action<LostReply>? ReplyLost;

    /// <summary>Drops the next response of this request type to this host. The request still takes effect.</summary>
    /// <param name="breaks">Whether the client sees a connection reset, or null to choose at random.</param>
    public void LoseNextReply(string host, Type request, bool? breaks = null) =>
        _awaited.Add(new(host, request, null, breaks ?? _chance.Happens(0.5)));

    /// <summary>Delays the next response of this request type to this host.</summary>
    public void DelayNextAnswer(string host, Type request, TimeSpan by) =>
        _awaited.Add(new(host, request, by, Breaks: false));

    /// <summary>Transfers the Raft leadership to another member, if one can win an election.</summary>
    public void ForceElection()
    {
        var leader = cluster.RaftLeader;
        var others = cluster.Members.Where(member => member != leader && member.IsUp).ToArray();
        _chance.Shuffle(others);
        foreach (var other in others)
        {
            if (other.Raft.TryWin(evenIfOthersHearALeader: true))
            {
                return;
            }
        }

        if (leader is { IsUp: true })
        {
            leader.Raft.TryWin(evenIfOthersHearALeader: true);
        }
    }

    /// <summary>Restarts the members gracefully one at a time, the Raft leader last.</summary>
    /// <param name="pause">The time between the start of one member and the stop of the next.</param>
    public void RollingRestart(TimeSpan pause)
    {
        var leader = cluster.RaftLeader;
        var order = cluster.Members.Where(member => member != leader).ToList();
        if (leader is not null)
        {
            order.Add(leader);
        }

        RestartNext(order, pause);
    }

    /// <summary>Erases all data, as if the data directory of every member had been deleted.</summary>
    /// <param name="keepsClusterId">
    /// True if the members and the cluster token stay the same, so that revisions and terms restart under the old
    /// cluster id.
    /// </param>
    public void Wipe(bool keepsClusterId)
    {
        cluster.Note($"is wiped, same cluster id: {keepsClusterId}");
        cluster.NoteRollback(EtcdSnapshot.Empty.Revision);
        cluster.Restore(EtcdSnapshot.Empty, keepsClusterId);
        cluster.World.Count("etcd wiped");
    }

    /// <summary>Runs <c>etcdutl snapshot restore</c> on every member.</summary>
    /// <param name="bump">The value of <c>--bump-revision</c>, or 0 for none.</param>
    public void Restore(EtcdSnapshot snapshot, bool keepsClusterId, long bump = 0)
    {
        cluster.Note(
            string.Create(
                CultureInfo.InvariantCulture,
                $"is restored to revision {snapshot.Revision} + {bump}, same cluster id: {keepsClusterId}"
            )
        );
        cluster.NoteRollback(snapshot.Revision);
        cluster.Restore(bump > 0 ? snapshot.Bumped(bump) : snapshot, keepsClusterId);
    }

    /// <summary>Runs <c>etcdctl del --prefix</c>. The leases, the revision and the Raft term are not reset.</summary>
    /// <returns>False if etcd has no quorum.</returns>
    public bool DeleteAllKeys()
    {
        if (!cluster.HasQuorum)
        {
            return false;
        }

        var transaction = new TxnRequest();
        transaction.Success.Add(
            cluster.Store.Keys.Select(key => new RequestOp { RequestDeleteRange = new() { Key = key.Key } })
        );
        cluster.Note("all keys are deleted");
        cluster.NoteRollback(EtcdSnapshot.Empty.Revision);
        return Operate(new(CommandKind.Transaction, transaction, new(ChangeCause.Rollback, "")));
    }

    /// <summary>Compacts the history up to the current revision. A watch can no longer start before it.</summary>
    /// <returns>False if there is no Raft leader.</returns>
    public bool Compact() => Operate(new(CommandKind.Compact, null, Operator));

    public bool Delete(string path) => Operate(new(CommandKind.Transaction, EtcdTransactions.Delete(path), Operator));

    /// <summary>Writes a key without a lease.</summary>
    public bool Put(string path, string value) =>
        Operate(new(CommandKind.Transaction, EtcdTransactions.Set(path, value, lease: 0), Operator));

    /// <summary>Revokes the lease of a key before it expires (etcd-io/etcd#15247).</summary>
    public bool EarlyRevoke(string path) =>
        cluster.Find(path) is { Lease: not 0 } key
        && Operate(new(CommandKind.Revoke, null, new(ChangeCause.EarlyRevoke, ""), key.Lease));

    /// <summary>
    /// Partitions a member from the other members but not from its clients. It keeps serving its old state and term,
    /// and cannot commit anything.
    /// </summary>
    public void MakeStale(int member, bool isStale = true)
    {
        cluster.Members[member].IsIsolated = isStale;
        cluster.Note(
            $"{cluster.Members[member].Name} {(isStale ? "is cut off from" : "is reconnected to")} the others"
        );
    }

    public void ExpireTokens()
    {
        cluster.Auth.ExpireTokens();
        cluster.World.Count("etcd tokens expired");
    }

    /// <summary>Returns true if a pending fault drops or delays this response.</summary>
    internal bool Takes(SimMember member, SimCall call, GrpcStatus status, IMessage? answer)
    {
        for (var i = 0; i < _awaited.Count; i++)
        {
            var fault = _awaited[i];
            if (fault.Host != call.Caller.Host.Name || fault.Request != call.Request.GetType())
            {
                continue;
            }

            _awaited.RemoveAt(i);
            if (fault.Delay is { } delay)
            {
                cluster.World.Count("etcd reply delayed");
                member.Process.After(delay, () => cluster.Tell(member, call, status, answer));
            }
            else
            {
                Lose(member, call, Changes(answer), fault.Breaks);
            }

            return true;
        }

        return false;
    }

    private static KeyCause Operator => new(ChangeCause.Operator, "");

    private static bool Changes(IMessage? answer) =>
        answer switch
        {
            TxnResponse transaction => EtcdTransactions.TookEffect(transaction),
            LeaseKeepAliveResponse renewal => renewal.TTL > 0,
            LeaseGrantResponse => true,
            _ => false,
        };

    private void Lose(SimMember member, SimCall call, bool applied, bool breaks)
    {
        var effect = applied ? "applied" : "without effect";
        cluster.Note($"the reply to {call.Request.GetType().Name} for {call.Caller} is lost, {effect}");
        cluster.World.Count(applied ? "lost reply applied" : "lost reply without effect");
        ReplyLost?.Invoke(new(call.Caller.Host.Name, call.Request.GetType(), applied, breaks));
        if (breaks)
        {
            cluster.Tell(member, call, GrpcStatus.Broken("connection reset by peer"), null);
        }
    }

    private bool Operate(SimCommand command) =>
        cluster.RaftLeader is { IsUp: true } leader && leader.Raft.Propose(command);

    private void RestartNext(List<SimMember> order, TimeSpan pause)
    {
        if (order.Count == 0)
        {
            cluster.World.Count("etcd rolling restart");
            return;
        }

        var member = order[0];
        order.RemoveAt(0);
        if (member.Raft.IsLeader)
        {
            ForceElection(); // On a graceful stop, etcd first transfers the leadership.
        }

        cluster.Note($"{member.Name} is restarted");
        member.Kill();
        cluster.World.Time.After(_chance.Seconds(0.3, 3), () =>
        {
            member.Start();
            cluster.World.Time.After(pause, () => RestartNext(order, pause));
        });
    }

    /// <param name="Delay">The delay of the response, or null to drop it.</param>
    private sealed record Awaited(string Host, Type Request, TimeSpan? Delay, bool Breaks);
}
