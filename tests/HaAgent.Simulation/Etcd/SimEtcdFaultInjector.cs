using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>Describes a response that was dropped after etcd had processed the request.</summary>
/// <param name="Host">The host of the client.</param>
/// <param name="WasApplied">True if the request changed etcd's state.</param>
/// <param name="BreaksConnection">True if the client saw a connection reset; false if it received nothing.</param>
internal sealed record LostReply(string Host, Type Request, bool WasApplied, bool BreaksConnection);

/// <summary>
/// Injects the etcd faults that are not host or network faults, and performs operator actions on etcd.
/// </summary>
internal sealed class SimEtcdFaultInjector(SimEtcd cluster)
{
    private readonly List<PendingFault> _pendingFaults = [];
    private readonly SimRandom _random = cluster.World.CreateRandom("etcd faults");

    public event Action<LostReply>? ReplyLost;

    /// <summary>Drops the next response of this request type to this host. The request still takes effect.</summary>
    /// <param name="breaksConnection">Whether the client sees a connection reset, or null to choose at random.</param>
    public void LoseNextReply(string host, Type request, bool? breaksConnection = null) =>
        _pendingFaults.Add(new(host, request, null, breaksConnection ?? _random.NextBool(0.5)));

    /// <summary>Delays the next response of this request type to this host.</summary>
    public void DelayNextReply(string host, Type request, TimeSpan delay) =>
        _pendingFaults.Add(new(host, request, delay, BreaksConnection: false));

    /// <summary>Returns true if a future response to this host will be dropped or delayed.</summary>
    public bool HasPendingFault(string host) => _pendingFaults.Exists(fault => fault.Host == host);

    public void CancelPending() => _pendingFaults.Clear();

    /// <summary>Transfers the Raft leadership to another member, if one can win an election.</summary>
    public void ForceElection()
    {
        var leader = cluster.RaftLeader;
        var others = cluster.Members.Where(member => member != leader && member.IsUp).ToArray();
        _random.Shuffle(others);
        foreach (var other in others)
        {
            if (other.Raft.TryWinElection(force: true))
            {
                return;
            }
        }

        if (leader is { IsUp: true })
        {
            leader.Raft.TryWinElection(force: true);
        }
    }

    /// <summary>Restarts the members gracefully one at a time, the Raft leader last.</summary>
    /// <param name="interval">The time between the start of one member and the stop of the next.</param>
    public void RollingRestart(TimeSpan interval)
    {
        var leader = cluster.RaftLeader;
        var order = cluster.Members.Where(member => member != leader).ToList();
        if (leader is not null)
        {
            order.Add(leader);
        }

        RestartNext(order, interval);
    }

    /// <summary>Erases all data, as if the data directory of every member had been deleted.</summary>
    /// <param name="keepsClusterId">
    /// True if the members and the cluster token stay the same, so that revisions and terms restart under the old
    /// cluster id.
    /// </param>
    public void Wipe(bool keepsClusterId)
    {
        cluster.Log($"is wiped, same cluster id: {keepsClusterId}");
        cluster.OnRollingBack(SimEtcdSnapshot.Empty.Revision);
        cluster.Restore(SimEtcdSnapshot.Empty, keepsClusterId);
        cluster.World.Count("etcd wiped");
    }

    /// <summary>Runs <c>etcdutl snapshot restore</c> on every member, or <c>consul snapshot restore</c>.</summary>
    /// <param name="bump">The value of <c>--bump-revision</c>, or 0 for none.</param>
    public void Restore(SimEtcdSnapshot snapshot, bool keepsClusterId, long bump = 0)
    {
        cluster.Log(
            string.Create(
                CultureInfo.InvariantCulture,
                $"is restored to revision {snapshot.Revision} + {bump}, same cluster id: {keepsClusterId}"
            )
        );
        cluster.OnRollingBack(snapshot.Revision);
        if (cluster.IsConsul && keepsClusterId && cluster.HasQuorum)
        {
            cluster.RestoreOnline(snapshot);
            return;
        }

        cluster.Restore(bump > 0 ? snapshot.WithBumpedRevision(bump) : snapshot, keepsClusterId);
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
            cluster.Keyspace.Keys.Select(key => new RequestOp { RequestDeleteRange = new() { Key = key.Key } })
        );
        cluster.Log("all keys are deleted");
        cluster.OnRollingBack(SimEtcdSnapshot.Empty.Revision);
        return ProposeAsOperator(new(SimCommandKind.Transaction, transaction, new(KeyChangeCause.Rollback, "")));
    }

    /// <summary>Compacts the history up to the current revision, so that no watch can start earlier.</summary>
    /// <returns>False if there is no Raft leader.</returns>
    public bool Compact() => ProposeAsOperator(new(SimCommandKind.Compact, null, OperatorOrigin));

    public bool Delete(string path) =>
        ProposeAsOperator(new(SimCommandKind.Transaction, EtcdRequests.Write(path, value: null), OperatorOrigin));

    /// <summary>Writes a key without a lease. On Consul, a locked key keeps its session.</summary>
    public bool Put(string path, string value)
    {
        var transaction = EtcdRequests.Write(path, value, lease: 0);
        transaction.Success[0].RequestPut.IgnoreLease = cluster.IsConsul;
        return ProposeAsOperator(new(SimCommandKind.Transaction, transaction, OperatorOrigin));
    }

    /// <summary>Revokes the lease of a key before it expires (etcd-io/etcd#15247).</summary>
    public bool RevokeLeaseEarly(string path) =>
        cluster.Find(path) is { Lease.IsNone: false } key
        && ProposeAsOperator(
            new(SimCommandKind.Revoke, null, new(KeyChangeCause.EarlyRevoke, ""), key.Lease.ToNumber())
        );

    /// <summary>
    /// Partitions a member from the other members but not from its clients. The member keeps serving its old state and
    /// term, and cannot commit anything.
    /// </summary>
    public void MakeStale(int member, bool isStale = true)
    {
        cluster.Members[member].IsIsolated = isStale;
        cluster.Log($"{cluster.Members[member].Name} {(isStale ? "is cut off from" : "is reconnected to")} the others");
    }

    public void ExpireTokens()
    {
        cluster.Auth.ExpireTokens();
        cluster.World.Count("etcd tokens expired");
    }

    /// <summary>Returns true if a pending fault drops or delays this response.</summary>
    internal bool TryIntercept(SimEtcdMember member, SimCall call, GrpcStatus status, IMessage? response)
    {
        for (var i = 0; i < _pendingFaults.Count; i++)
        {
            var fault = _pendingFaults[i];
            if (fault.Host != call.Caller.Host.Name || fault.Request != call.Request.GetType())
            {
                continue;
            }

            _pendingFaults.RemoveAt(i);
            if (fault.Delay is { } delay)
            {
                cluster.World.Count("etcd reply delayed");
                member.Process.After(delay, () => cluster.SendToClient(member, call, status, response));
            }
            else
            {
                DropReply(member, call, HasChangedState(response), fault.BreaksConnection);
            }

            return true;
        }

        return false;
    }

    private static KeyChangeOrigin OperatorOrigin => new(KeyChangeCause.Operator, "");

    private static bool HasChangedState(IMessage? response) =>
        response switch
        {
            TxnResponse transaction => EtcdRequests.WasApplied(transaction),
            LeaseKeepAliveResponse renewal => renewal.TTL > 0,
            LeaseGrantResponse => true,
            _ => false,
        };

    private void DropReply(SimEtcdMember member, SimCall call, bool wasApplied, bool breaksConnection)
    {
        var effect = wasApplied ? "applied" : "without effect";
        cluster.Log($"the reply to {call.Request.GetType().Name} for {call.Caller} is lost, {effect}");
        cluster.World.Count(wasApplied ? "lost reply applied" : "lost reply without effect");
        ReplyLost?.Invoke(new(call.Caller.Host.Name, call.Request.GetType(), wasApplied, breaksConnection));
        if (breaksConnection)
        {
            cluster.SendToClient(member, call, GrpcStatus.TransportError("connection reset by peer"), null);
        }
    }

    private bool ProposeAsOperator(SimCommand command) =>
        cluster.RaftLeader is { IsUp: true } leader && leader.Raft.Propose(command);

    private void RestartNext(List<SimEtcdMember> order, TimeSpan interval)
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

        cluster.Log($"{member.Name} is restarted");
        member.Kill();
        cluster.World.Time.After(_random.Seconds(0.3, 3), () =>
        {
            member.Start();
            cluster.World.Time.After(interval, () => RestartNext(order, interval));
        });
    }

    /// <summary>A fault that will affect the next matching response.</summary>
    /// <param name="Delay">The delay of the response, or null to drop the response.</param>
    private sealed record PendingFault(string Host, Type Request, TimeSpan? Delay, bool BreaksConnection);
}
