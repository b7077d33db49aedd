using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>An answer that was lost after its request had been served.</summary>
/// <param name="Host">Of the caller.</param>
/// <param name="Applied">Did the request change anything?</param>
/// <param name="Breaks">The caller saw its connection break; else it saw nothing.</param>
internal sealed record LostReply(string Host, Type Request, bool Applied, bool Breaks);

/// <summary>What can happen to an etcd besides what happens to its hosts and to the network.</summary>
internal sealed class SimFaults(SimEtcd cluster)
{
    private readonly List<Awaited> _awaited = [];
    private readonly Chance _chance = cluster.World.Stream("etcd faults");

    /// <summary>Raised when a reply has been lost.</summary>
    public event Action<LostReply>? ReplyLost;

    /// <summary>The next answer to this request for a process of this host does not arrive; the effect has happened.</summary>
    /// <param name="breaks">The connection breaks visibly; null: by chance.</param>
    public void LoseNextReply(string host, Type request, bool? breaks = null) =>
        _awaited.Add(new(host, request, null, breaks ?? _chance.Happens(0.5)));

    /// <summary>The next answer to this request for a process of this host leaves so much later.</summary>
    public void DelayNextAnswer(string host, Type request, TimeSpan by) =>
        _awaited.Add(new(host, request, by, Breaks: false));

    /// <summary>Another member becomes the leader of the log now, if one can.</summary>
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

    /// <summary>One member after the other is stopped in order and started again, the leader last.</summary>
    /// <param name="pause">From the start of one to the stop of the next.</param>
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

    /// <summary>Everything is gone, as if every data directory had been deleted.</summary>
    /// <param name="keepsClusterId">The same members with the same token: revisions and terms begin anew under the old name.</param>
    public void Wipe(bool keepsClusterId)
    {
        cluster.Note(keepsClusterId ? "is wiped and begins anew" : "is wiped and begins as another cluster");
        cluster.NoteRollback(EtcdSnapshot.Empty.Revision);
        cluster.Restore(EtcdSnapshot.Empty, keepsClusterId);
        cluster.World.Count("etcd wiped");
    }

    /// <summary><c>etcdutl snapshot restore</c> on every member.</summary>
    /// <param name="bump"><c>--bump-revision</c>; 0 for none.</param>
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

    /// <summary><c>etcdctl del --prefix</c>. Leases, the revision and the Raft term go on.</summary>
    /// <returns>False if there is no quorum to do it.</returns>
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

    /// <summary>Forgets all history before now; watches cannot begin there any more.</summary>
    /// <returns>False when there is no leader to do it.</returns>
    public bool Compact() => Operate(new(CommandKind.Compact, null, Operator));

    public bool Delete(string path) => Operate(new(CommandKind.Transaction, EtcdTransactions.Delete(path), Operator));

    /// <summary>Without a lease.</summary>
    public bool Put(string path, string value) =>
        Operate(new(CommandKind.Transaction, EtcdTransactions.Set(path, value, lease: 0), Operator));

    /// <summary>The lease that a key hangs on ends before its time (etcd-io/etcd#15247).</summary>
    public bool EarlyRevoke(string path) =>
        cluster.Find(path) is { Lease: not 0 } key
        && Operate(new(CommandKind.Revoke, null, new(ChangeCause.EarlyRevoke, ""), key.Lease));

    /// <summary>A member loses the others, not its clients: it shows what it has, in its old term, and confirms nothing new.</summary>
    public void MakeStale(int member, bool isStale = true)
    {
        cluster.Members[member].IsIsolated = isStale;
        cluster.Note($"{cluster.Members[member].Name} {(isStale ? "is cut off from" : "is joined to")} the others");
    }

    public void ExpireTokens()
    {
        cluster.Auth.ExpireTokens();
        cluster.World.Count("etcd tokens expired");
    }

    /// <summary>True when a fault takes the answer that would leave now.</summary>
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
                cluster.World.Count("etcd answer delayed");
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
        cluster.Note(
            string.Create(
                CultureInfo.InvariantCulture,
                $"the reply to {call.Request.GetType().Name} for {call.Caller} is lost, {(applied ? "applied" : "without effect")}"
            )
        );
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
            ForceElection(); // a leader that is stopped in order hands over first
        }

        cluster.Note($"{member.Name} is restarted");
        member.Kill();
        cluster.World.Time.After(_chance.Seconds(0.3, 3), () =>
        {
            member.Start();
            cluster.World.Time.After(pause, () => RestartNext(order, pause));
        });
    }

    /// <param name="Delay">Null: it is lost.</param>
    private sealed record Awaited(string Host, Type Request, TimeSpan? Delay, bool Breaks);
}
