using Etcdserverpb;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Etcd.Protocol;

/// <summary>The epoch and the Raft term that the client knew at one moment.</summary>
/// <param name="Epoch">See <see cref="RaftTermTracker.Epoch"/>.</param>
/// <param name="Term">The highest Raft term seen in this epoch.</param>
internal readonly record struct KnownTerm(long Epoch, ulong Term);

/// <summary>
/// Tracks the Raft term and the cluster ID in etcd's responses, to distinguish a lagging member from an etcd cluster
/// that was restored or replaced. Both can respond with a lower Raft term. Each detected restore or replacement starts
/// a new epoch.
/// </summary>
/// <remarks>
/// A linearizable read needs a quorum, so its term is at least as high as any term that was known when the read was
/// sent. If its term is lower than that, the cluster was restored or wiped. In all other cases, a response from the
/// same cluster with a lower term is rejected, because it may come from a member that missed the last election. The HA
/// loop treats a new epoch as data loss in the DCS, so a new epoch must not start without definite proof.
/// </remarks>
internal sealed class RaftTermTracker
{
    private readonly Lock _lock = new();
    private ulong _clusterId;
    private KnownTerm _known;

    /// <summary>
    /// The current epoch and term. Read this value before sending a request, and pass it to <see cref="CheckHeader"/>
    /// with the response.
    /// </summary>
    public KnownTerm Known
    {
        get
        {
            lock (_lock)
            {
                return _known;
            }
        }
    }

    /// <summary>A counter that is incremented whenever etcd is found to have been restored or replaced.</summary>
    public long Epoch => Known.Epoch;

    /// <summary>The highest term seen in this epoch.</summary>
    public ulong Term => Known.Term;

    /// <summary>The cluster ID in the last accepted response; 0 before the first one.</summary>
    public ulong ClusterId => Volatile.Read(ref _clusterId);

    /// <summary>
    /// Ends <paramref name="epoch"/> and starts the next one, because etcd has lost data. Does nothing if that epoch
    /// has already ended.
    /// </summary>
    /// <param name="proof">
    /// The header of the response that revealed the data loss. The new epoch starts with its Raft term.
    /// </param>
    public void EndEpoch(long epoch, ResponseHeader proof)
    {
        lock (_lock)
        {
            if (_known.Epoch == epoch)
            {
                _known = new KnownTerm(epoch + 1, proof.RaftTerm);
            }
        }
    }

    /// <summary>
    /// Checks the header of a response. If the response is accepted, records its cluster ID and Raft term, and starts a
    /// new epoch if they prove that etcd was restored or replaced.
    /// </summary>
    /// <param name="knownAtSend">The value of <see cref="Known"/> before the request was sent.</param>
    /// <param name="isLinearizableRead">Whether a quorum confirmed the response after the request was sent.</param>
    /// <returns>Null if the response is accepted; otherwise the reason to reject it.</returns>
    public GrpcStatus? CheckHeader(ResponseHeader? header, KnownTerm knownAtSend, bool isLinearizableRead)
    {
        if (header is null || header.ClusterId == 0 || header.RaftTerm == 0)
        {
            return null;
        }

        lock (_lock)
        {
            if (knownAtSend.Epoch != _known.Epoch)
            {
                // The epoch has changed since the request was sent, so the response may come from the old etcd cluster,
                // whose term and revisions would appear newer.
                return GrpcStatus.Unconfirmed("etcd was replaced or restored while the request was in flight");
            }

            var isOtherCluster = _clusterId != 0 && header.ClusterId != _clusterId;
            var isRestoredOrReplaced = isOtherCluster || (isLinearizableRead && header.RaftTerm < knownAtSend.Term);
            if (!isRestoredOrReplaced && header.RaftTerm < _known.Term)
            {
                return GrpcStatus.StaleMember(
                    $"etcd member {header.MemberId:x} is lagging: its Raft term is {header.RaftTerm}, but term {_known.Term} has been seen"
                );
            }

            _clusterId = header.ClusterId;
            _known = new KnownTerm(isRestoredOrReplaced ? _known.Epoch + 1 : _known.Epoch, header.RaftTerm);
            return null;
        }
    }
}
