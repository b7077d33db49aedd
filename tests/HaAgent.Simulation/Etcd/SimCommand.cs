using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>The cause of a change to a key.</summary>
internal enum KeyChangeCause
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

/// <summary>The cause of a change to a key, and the client that made the change.</summary>
/// <param name="Client">The host name of the client, or empty if no client caused the change.</param>
internal readonly record struct KeyChangeOrigin(KeyChangeCause Kind, string Client)
{
    public override string ToString() => Client.Length == 0 ? $"{Kind}" : $"{Kind} {Client}";
}

/// <summary>A committed change to one key.</summary>
/// <param name="Before">The old value, or null if the key did not exist.</param>
/// <param name="After">The new value, or null if the key was deleted.</param>
internal sealed record KeyChange(string Path, KeyValue? Before, KeyValue? After, long Revision, KeyChangeOrigin Cause);

/// <summary>The operations that go through the Raft log.</summary>
internal enum SimCommandKind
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
    SimCommandKind Kind,
    IMessage? Request,
    KeyChangeOrigin Cause,
    long Lease = 0,
    SimCall? Call = null
);

/// <summary>The result of applying a command.</summary>
/// <param name="Response">
/// The response without its header, which the responding member adds. Null if the command failed or has no response.
/// </param>
/// <param name="Revision">The etcd revision after the command.</param>
internal sealed record SimCommandResult(GrpcStatus Status, IMessage? Response, long Revision);
