using Etcdserverpb;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Etcd;

/// <summary>What the client knew about the etcd cluster at one moment.</summary>
/// <param name="Term">The highest Raft term seen in this epoch.</param>
internal readonly record struct KnownTerm(long Epoch, ulong Term);

/// <summary>Tells a lagging etcd member from a cluster that was replaced. Both answer with a lower Raft term.</summary>
/// <remarks>
/// A linearizable read needs a quorum, so its term is at least any term that was known when it was sent. If it is
/// lower, the cluster was restored or wiped. Any other answer with a lower term may come from a member that was cut off
/// before the last election, and is rejected. The core acts on a new epoch, so only proof may start one.
/// </remarks>
internal sealed class TermGuard
{
    private readonly Lock _lock = new();
    private ulong _cluster;
    private KnownTerm _known;

    /// <summary>Take this before a request is sent, and pass it to <see cref="Judge"/> with the answer.</summary>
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

    /// <summary>Grows when another cluster answers, or a restored one. The first contact does not change it.</summary>
    public long Epoch => Known.Epoch;

    /// <summary>The highest term seen in this epoch.</summary>
    public ulong Term => Known.Term;

    /// <summary>Starts a new epoch because the cluster lost data, unless <paramref name="epoch"/> has ended.</summary>
    public void EndEpoch(long epoch, ResponseHeader proof)
    {
        lock (_lock)
        {
            if (_known.Epoch == epoch)
            {
                _known = new(epoch + 1, proof.RaftTerm);
            }
        }
    }

    /// <summary>Checks the header of an answer, and learns the cluster ID and the term from it.</summary>
    /// <param name="sent"><see cref="Known"/> from before the request was sent.</param>
    /// <param name="isLinearizableRead">A quorum confirmed the answer after the request was sent.</param>
    /// <returns>Null if the answer is current; otherwise why it must not be used.</returns>
    public GrpcStatus? Judge(ResponseHeader? header, KnownTerm sent, bool isLinearizableRead)
    {
        if (header is null || header.ClusterId == 0 || header.RaftTerm == 0)
        {
            return null;
        }

        lock (_lock)
        {
            if (sent.Epoch != _known.Epoch)
            {
                // The answer may be from the old cluster, whose term and revisions would look newer.
                return GrpcStatus.Unconfirmed("etcd was replaced or restored while the request was in flight");
            }

            var isOtherCluster = _cluster != 0 && header.ClusterId != _cluster;
            var isReplaced = isOtherCluster || (isLinearizableRead && header.RaftTerm < sent.Term);
            if (!isReplaced && header.RaftTerm < _known.Term)
            {
                return GrpcStatus.StaleMember(
                    $"member {header.MemberId:x} is behind: raft term {header.RaftTerm}, seen before: {_known.Term}"
                );
            }

            _cluster = header.ClusterId;
            _known = new(isReplaced ? _known.Epoch + 1 : _known.Epoch, header.RaftTerm);
            return null;
        }
    }
}
