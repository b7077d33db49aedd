using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>What made a key change.</summary>
internal enum ChangeCause
{
    /// <summary>A request of the process that is named with it.</summary>
    Client,
    LeaseExpiry,

    /// <summary>A lease ended before its time (etcd-io/etcd#15247).</summary>
    EarlyRevoke,
    Operator,

    /// <summary>A wipe, a restore, or a delete of all keys.</summary>
    Rollback,
}

/// <param name="Who">A client's process; empty when there is none.</param>
internal readonly record struct KeyCause(ChangeCause Kind, string Who)
{
    public override string ToString() => Who.Length == 0 ? $"{Kind}" : $"{Kind} {Who}";
}

/// <summary>A key before and after a change, at the instant at which the store made it.</summary>
/// <param name="Before">Null: it did not exist.</param>
/// <param name="After">Null: it was deleted.</param>
internal sealed record KeyChange(string Path, KeyValue? Before, KeyValue? After, long Revision, KeyCause Cause);

/// <summary>Something that is to happen to the replicated state.</summary>
internal enum CommandKind
{
    Transaction,
    Grant,
    Revoke,
    Compact,
    Authenticate,
}

/// <summary>A proposal: what is asked of the replicated state, and who waits for its outcome.</summary>
/// <param name="Lease">Of a grant (chosen by the member that was asked) or a revocation.</param>
/// <param name="Call">Who waits, at the member that was asked; null: nobody.</param>
internal sealed record SimCommand(
    CommandKind Kind,
    IMessage? Request,
    KeyCause Cause,
    long Lease = 0,
    SimCall? Call = null
);

/// <summary>What a command came to. The answer has no header yet: the member that gives it adds its own.</summary>
/// <param name="Answer">Null exactly when the status is not OK, or nobody needs one.</param>
/// <param name="Revision">Of the store after it.</param>
internal sealed record SimResult(GrpcStatus Status, IMessage? Answer, long Revision);
