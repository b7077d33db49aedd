using Etcdserverpb;
using Grpc.Core;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// Handles lease keepalives at one member. Keepalives bypass the Raft log, and the Raft leader responds from memory.
/// </summary>
/// <remarks>
/// A deposed leader can therefore confirm a renewal that the new leader never sees. The member that receives the
/// request builds the response header on arrival, so the term in the header may be out of date.
/// </remarks>
internal sealed class SimKeepAliveHandler(SimEtcdMember self, SimEtcd cluster)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(0.05);

    /// <summary>
    /// A leader whose last tick is more recent than this assumes that it is still the leader. After a longer gap, etcd
    /// versions with the fix for etcd-io/etcd#15247 verify the leadership first.
    /// </summary>
    private static readonly TimeSpan LeadershipTrustWindow = TimeSpan.FromSeconds(0.3);

    public void Begin(SimCall call, long leaseId) =>
        Handle(call, leaseId, self.Server.BuildHeader(self.Server.Revision));

    private void Handle(SimCall call, long leaseId, ResponseHeader header)
    {
        if (call.IsClosedByServer)
        {
            return;
        }

        if (!self.Raft.IsLeader)
        {
            Forward(call, leaseId, header);
        }
        else if (
            cluster.World.Time.Now - self.Raft.TickedAt <= LeadershipTrustWindow
            || cluster.HasStaleLeaderLeaseBug
            || cluster.IsConsul
        )
        {
            Respond(call, leaseId, header, Renew(leaseId));
        }
        else
        {
            self.Raft.ConfirmLeadership(isStillLeader =>
            {
                if (isStillLeader)
                {
                    Respond(call, leaseId, header, Renew(leaseId));
                }
                else
                {
                    self.Server.Fail(call, StatusCode.Unknown, "not a primary lessor");
                }
            });
        }
    }

    /// <summary>Forwards a keepalive. The leader does not verify its leadership for a forwarded request.</summary>
    private void Forward(SimCall call, long leaseId, ResponseHeader header)
    {
        if (self.Raft.Leader is not { } leader)
        {
            Retry(call, leaseId, header);
            return;
        }

        cluster.SendToPeer(self, leader, () =>
        {
            var ttl = leader.Server.KeepAlives.Renew(leaseId);
            cluster.SendToPeer(leader, self, () => Respond(call, leaseId, header, ttl));
        });
    }

    /// <summary>Renews the lease if this member is the Raft leader.</summary>
    /// <returns>The TTL in seconds; 0 if the lease does not exist; null if this member cannot respond yet.</returns>
    private long? Renew(long leaseId)
    {
        var ttl = self.Raft.IsLeader ? self.Server.Lessor.Renew(leaseId) : null;
        if (ttl > 0)
        {
            cluster.OnLeaseRenewed(self, leaseId);
        }

        return ttl;
    }

    private void Respond(SimCall call, long leaseId, ResponseHeader header, long? ttl)
    {
        if (ttl is { } seconds)
        {
            self.Server.Respond(
                call,
                GrpcStatus.Ok,
                new LeaseKeepAliveResponse { ID = leaseId, TTL = seconds },
                header
            );
        }
        else
        {
            Retry(call, leaseId, header);
        }
    }

    private void Retry(SimCall call, long leaseId, ResponseHeader header) =>
        self.Process.After(RetryDelay, () => Handle(call, leaseId, header));
}
