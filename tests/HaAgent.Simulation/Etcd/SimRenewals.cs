using Etcdserverpb;
using Grpc.Core;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// Handles lease keepalives at one member. They bypass the Raft log, and the leader responds from memory.
/// </summary>
/// <remarks>
/// A deposed leader can therefore confirm a renewal that the new leader never sees. The member that receives the
/// request builds the response header on arrival, so the term in the header may be out of date.
/// </remarks>
internal sealed class SimRenewals(SimMember self, SimEtcd cluster)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(0.05);

    /// <summary>
    /// A leader whose last tick is more recent than this assumes that it is still the leader. Otherwise, fixed etcd
    /// versions verify the leadership first.
    /// </summary>
    private static readonly TimeSpan BelievesFor = TimeSpan.FromSeconds(0.3);

    public void Begin(SimCall call, long lease) => Ask(call, lease, self.Server.Header(self.Server.Revision));

    private void Ask(SimCall call, long lease, ResponseHeader header)
    {
        if (call.IsSettled)
        {
            return;
        }

        if (!self.Raft.IsLeader)
        {
            Forward(call, lease, header);
        }
        else if (cluster.World.Time.Now - self.Raft.TickedAt <= BelievesFor || cluster.EndsLeasesOfOthers)
        {
            Answer(call, lease, header, Renew(lease));
        }
        else
        {
            self.Raft.Confirm(stillLeads =>
            {
                if (stillLeads)
                {
                    Answer(call, lease, header, Renew(lease));
                }
                else
                {
                    self.Server.Fail(call, StatusCode.Unknown, "not a primary lessor");
                }
            });
        }
    }

    /// <summary>Forwards a keepalive. The leader does not verify its leadership for a forwarded request.</summary>
    private void Forward(SimCall call, long lease, ResponseHeader header)
    {
        if (self.Raft.Leader is not { } leader)
        {
            AskAgain(call, lease, header);
            return;
        }

        cluster.SendToPeer(self, leader, () =>
        {
            var ttl = leader.Server.Renewals.Renew(lease);
            cluster.SendToPeer(leader, self, () => Answer(call, lease, header, ttl));
        });
    }

    /// <returns>The TTL in seconds; 0 if the lease does not exist; null if this member cannot respond yet.</returns>
    private long? Renew(long lease)
    {
        var ttl = self.Raft.IsLeader ? self.Server.Lessor.Renew(lease) : null;
        if (ttl > 0)
        {
            cluster.NoteRenewed(self, lease);
        }

        return ttl;
    }

    private void Answer(SimCall call, long lease, ResponseHeader header, long? ttl)
    {
        if (ttl is { } seconds)
        {
            self.Server.Answer(call, GrpcStatus.Ok, new LeaseKeepAliveResponse { ID = lease, TTL = seconds }, header);
        }
        else
        {
            AskAgain(call, lease, header);
        }
    }

    private void AskAgain(SimCall call, long lease, ResponseHeader header) =>
        self.Process.After(AskAgainAfter, () => Ask(call, lease, header));
}
