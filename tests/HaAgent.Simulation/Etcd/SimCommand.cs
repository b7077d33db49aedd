using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>The cause of a change to a key.</summary>
internal enum ChangeCause
{
    /// <summary>A request from an agent.</summary>
    Client,
    LeaseExpiry,

    /// <summary>etcd revoked a lease before it expired (etcd-io/etcd#15247).</summary>
    EarlyRevoke,
    Operator,

    /// <summary>A wipe, a restore, or a delete of all keys.</summary>
    Rollback,
}

/// <param name="Who">The host name of the client, or empty if no client caused the change.</param>
internal readonly record struct KeyCause(ChangeCause Kind, string Who)
{
    public override string ToString() => Who.Length == 0 ? $"{Kind}" : $"{Kind} {Who}";
}

/// <summary>A committed change to one key.</summary>
/// <param name="Before">The old value, or null if the key did not exist.</param>
/// <param name="After">The new value, or null if the key was deleted.</param>
internal sealed record KeyChange(string Path, KeyValue? Before, KeyValue? After, long Revision, KeyCause Cause);

/// <summary>The operations that go through the Raft log.</summary>
internal enum CommandKind
{
    Transaction,
    Grant,
    Revoke,
    Compact,
    Authenticate,
}

/// <summary>A Raft proposal.</summary>
/// <param name="Lease">The lease to grant or revoke. The member that receives a grant request chooses the id.</param>
/// <param name="Call">The client call that waits for the result, or null if there is none.</param>
internal sealed record SimCommand(
    CommandKind Kind,
    IMessage? Request,
    KeyCause Cause,
    long Lease = 0,
    SimCall? Call = null
);

/// <summary>The result of applying a command.</summary>
/// <param name="Answer">
/// The response without its header, which the responding member adds. Null if the command failed or has no response.
/// </param>
/// <param name="Revision">The etcd revision after the command.</param>
internal sealed record SimResult(GrpcStatus Status, IMessage? Answer, long Revision);
