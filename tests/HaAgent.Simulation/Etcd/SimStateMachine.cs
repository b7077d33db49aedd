using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.Dcs.Grpc;
using CompareTarget = Etcdserverpb.Compare.Types.CompareTarget;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// Applies committed commands to the keyspace. It supports only the requests that the real client sends.
/// </summary>
internal sealed class SimStateMachine(SimStore store, SimAuth auth)
{
    /// <summary>etcd raises a shorter TTL to 1.5 election timeouts, rounded up to whole seconds.</summary>
    private const long SmallestTtl = 2;

    /// <summary>Simulates an exceeded space quota: puts and lease grants fail, and all other requests work.</summary>
    public bool RefusesWrites { get; set; }

    public SimResult Apply(SimCommand command)
    {
        switch (command.Kind)
        {
            case CommandKind.Transaction:
                return Transact((TxnRequest)command.Request!);
            case CommandKind.Grant:
                return Grant(command.Lease, Math.Max(((LeaseGrantRequest)command.Request!).TTL, SmallestTtl));
            case CommandKind.Revoke:
                return store.Revoke(command.Lease) ? Done(null) : LeaseNotFound();
            case CommandKind.Compact:
                store.Compact();
                return Done(null);
            default:
                return Done(new AuthenticateResponse { Token = auth.NewToken() });
        }
    }

    private SimResult Done(IMessage? answer) => new(GrpcStatus.Ok, answer, store.Revision);

    private SimResult Refused(StatusCode code, string message) =>
        new(new(code, message, GrpcOrigin.Server), null, store.Revision);

    private SimResult LeaseNotFound() => Refused(StatusCode.NotFound, "etcdserver: requested lease not found");

    private SimResult NoSpace() => Refused(StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded");

    private SimResult Grant(long id, long ttl)
    {
        if (RefusesWrites)
        {
            return NoSpace();
        }

        store.Leases.Add(id, new(ttl));
        return Done(new LeaseGrantResponse { ID = id, TTL = ttl });
    }

    private SimResult Transact(TxnRequest transaction)
    {
        // etcd rejects a transaction that has a put in either branch.
        if (RefusesWrites && HasPut(transaction))
        {
            return NoSpace();
        }

        return Run(transaction, store.Revision + 1) is { } response ? Done(response) : LeaseNotFound();
    }

    /// <summary>
    /// Runs a transaction. A nested transaction is always the only operation in its branch, so no write precedes it.
    /// </summary>
    /// <returns>
    /// Null if the transaction refers to a lease that does not exist. Nothing is written in that case.
    /// </returns>
    private TxnResponse? Run(TxnRequest transaction, long revision)
    {
        var response = new TxnResponse { Succeeded = transaction.Compare.All(Holds) };
        var branch = response.Succeeded ? transaction.Success : transaction.Failure;
        if (branch.Any(request => request.RequestPut is { Lease: not 0 } put && !store.Leases.ContainsKey(put.Lease)))
        {
            return null;
        }

        foreach (var request in branch)
        {
            if (request.RequestTxn is not { } nested)
            {
                response.Responses.Add(RunOne(request, revision));
            }
            else if (Run(nested, revision) is { } inner)
            {
                response.Responses.Add(new ResponseOp { ResponseTxn = inner });
            }
            else
            {
                return null;
            }
        }

        return response;
    }

    private bool Holds(Compare compare)
    {
        var key = store.Find(compare.Key.ToStringUtf8());
        return compare.Target switch
        {
            CompareTarget.Create => (key?.CreateRevision ?? 0) == compare.CreateRevision,
            CompareTarget.Mod => (key?.ModRevision ?? 0) == compare.ModRevision,
            CompareTarget.Value => key is not null && key.Value == compare.Value,
            CompareTarget.Lease => (key?.Lease ?? 0) == compare.Lease,
            _ => throw new NotSupportedException(
                string.Create(CultureInfo.InvariantCulture, $"compare {compare.Target}")
            ),
        };
    }

    private ResponseOp RunOne(RequestOp request, long revision)
    {
        switch (request.RequestCase)
        {
            case RequestOp.RequestOneofCase.RequestPut:
                store.Put(request.RequestPut, revision);
                return new() { ResponsePut = new() };
            case RequestOp.RequestOneofCase.RequestDeleteRange:
                var deleted = store.Delete(request.RequestDeleteRange.Key.ToStringUtf8(), revision);
                return new() { ResponseDeleteRange = new() { Deleted = deleted } };
            default:
                return new() { ResponseRange = store.Range(request.RequestRange) };
        }
    }

    private static bool HasPut(TxnRequest transaction) =>
        transaction
            .Success.Concat(transaction.Failure)
            .Any(request => request.RequestPut is not null || (request.RequestTxn is { } nested && HasPut(nested)));
}
