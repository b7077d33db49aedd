using System.Collections.Concurrent;
using Etcdserverpb;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>
/// Decides whether an etcd with another cluster ID may replace the known one. A single server may do so only while no
/// address shows the known etcd with a quorum, because other agents could elect a second leader there.
/// </summary>
/// <param name="knownId">The cluster ID of the last accepted read, at first from the node record; 0 if none.</param>
/// <param name="replacedId">The cluster ID before that one; 0 if none.</param>
/// <remarks>The known etcd always wins, because the agents that have never left it cannot be moved.</remarks>
internal sealed class ReplacementVerifier(EtcdConnection connection, ulong knownId, ulong replacedId)
{
    /// <summary>How often the single server's own address is asked, because it may be a load balancer.</summary>
    private const int ConnectionsToOwnAddress = 5;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan InquiryInterval = TimeSpan.FromSeconds(4);

    private static readonly GrpcStatus SeparateStatus = GrpcStatus.SeparateCluster(
        "this single server is separate from the cluster's etcd, which had a quorum; if that is lost, restart the agent"
    );

    /// <summary>The inquiries since the last accepted read, by the cluster ID of the single server.</summary>
    private readonly ConcurrentDictionary<ulong, Task<GrpcStatus?>> _inquiries = [];

    /// <summary>The cluster ID of a single server that ran while the former etcd had a quorum; 0 if none.</summary>
    private ulong _separateId;
    private Instant _nextInquiryAt;

    /// <summary>Whether the etcd in use has turned out to be separate, and no other one has responded yet.</summary>
    public bool IsLeaving => _separateId != 0 && _separateId == connection.TermTracker.ClusterId;

    /// <summary>Whether the etcd in use has replaced another one that no recovery has abandoned.</summary>
    public bool MayReturnToReplacedEtcd => replacedId != 0;

    /// <summary>Records a linearizable read of all keys that the agent will use.</summary>
    public void RecordRead(RangeResponse read)
    {
        _inquiries.Clear();
        if (read.Header.ClusterId != knownId)
        {
            replacedId = knownId;
            knownId = read.Header.ClusterId;
        }

        if (replacedId != 0 && FindAbandonedId(read) == replacedId)
        {
            replacedId = 0;
        }
    }

    /// <summary>Checks the cluster ID of a response that has arrived on <paramref name="channel"/>.</summary>
    /// <returns>Null if the response is accepted; otherwise the reason to reject it.</returns>
    public async ValueTask<GrpcStatus?> CheckAsync(ulong id, EtcdAttempt attempt, IGrpcChannel channel)
    {
        var idInUse = connection.TermTracker.ClusterId;
        if (id == 0 || (id == idInUse && id != _separateId))
        {
            return null;
        }

        if (idInUse != 0 && attempt.Endpoint.IsUnverified)
        {
            return GrpcStatus.SeparateCluster("the reloaded address belongs to another etcd cluster");
        }

        var formerId = id == knownId ? replacedId : knownId;
        if (formerId == 0)
        {
            return null;
        }

        var members = await connection.SendUncheckedAsync(
            EtcdMethods.MemberList,
            new MemberListRequest(),
            attempt,
            channel
        );
        if (members.Message is not { } list)
        {
            return members.Status.Origin == GrpcOrigin.Server ? null : members.Status;
        }

        if (list.Header?.ClusterId != id)
        {
            return GrpcStatus.SeparateCluster("the address leads to more than one etcd cluster");
        }

        if (list.Members.Count > 1)
        {
            Interlocked.CompareExchange(ref _separateId, 0, id);
            return null;
        }

        return id == _separateId ? SeparateStatus : await CheckSingleServerAsync(id, formerId, attempt, channel);
    }

    /// <summary>Moves the agent from a single server back to the replaced etcd if that has a quorum again.</summary>
    public async Task ReturnToReplacedEtcdAsync(EtcdEndpoint inUse)
    {
        var id = knownId;
        if (replacedId == 0 || connection.Voters is not { Count: 1 } || connection.Now < _nextInquiryAt)
        {
            return;
        }

        _nextInquiryAt = connection.Now + InquiryInterval;
        if (await FindQuorumAsync(inUse, replacedId, minMembers: 2) is not { } found)
        {
            return;
        }

        _separateId = id;
        found.Relation = EtcdRelation.Same;
        connection.Notices.Add($"The former etcd has a quorum at {found}, so the single server is no longer used");
        connection.Endpoints.TrySwitchFrom(inUse, connection.Now, preferred: found);
    }

    private async Task<GrpcStatus?> CheckSingleServerAsync(
        ulong id,
        ulong formerId,
        EtcdAttempt attempt,
        IGrpcChannel channel
    )
    {
        var keys = await connection.SendUncheckedAsync(
            EtcdMethods.Range,
            EtcdRequests.ReadPrefix(connection.Keys.Prefix),
            attempt,
            channel
        );
        if (keys.Message is not { } read)
        {
            return keys.Status;
        }

        if (connection.Voters is { Count: > 1 } && !connection.Verifier.HasKnownCluster(read))
        {
            return GrpcStatus.SeparateCluster(
                "this server has become an etcd cluster of its own, and lacks the cluster's keys; if the others are lost, see docs/failures/lost-quorum.md"
            );
        }

        if (FindAbandonedId(read) == formerId)
        {
            return null;
        }

        // The inquiry outlasts the attempt, which must leave time for the other endpoints.
        var inquiry = _inquiries.GetOrAdd(id, _ => FindObjectionAsync(attempt.Endpoint, id, formerId));
        var delay = attempt.Call.Deadline.DelayFrom(connection.Now) / 2;
        await inquiry.WaitAsync(delay, connection.Clock, attempt.Call.Cancellation).IgnoreErrors();
        attempt.Call.Cancellation.ThrowIfCancellationRequested();
        if (!inquiry.IsCompleted)
        {
            return GrpcStatus.SeparateCluster(
                "this single server is not used until the other addresses have been asked"
            );
        }

        var objection = await inquiry;
        if (objection is not null)
        {
            _inquiries.TryRemove(id, out _);
        }

        return objection;
    }

    private async Task<GrpcStatus?> FindObjectionAsync(EtcdEndpoint single, ulong id, ulong formerId)
    {
        // An agent that restarts on a single server does not move back to an earlier single server.
        var isNew = id != knownId;
        var comparison = CreateComparison();
        var others = connection.Endpoints.GetServers().Where(other => isNew && other != single);
        var copies = Task.WhenAll(
            others.Select(other => comparison.IsSeparateCopyAsync(single.Address, other.Address))
        );
        if (await FindQuorumAsync(single, formerId, minMembers: isNew ? 1 : 2) is not null)
        {
            _separateId = id;
            return SeparateStatus;
        }

        return (await copies).Contains(true)
            ? GrpcStatus.SeparateCluster("a separate etcd has the cluster's keys too; stop one of them")
            : null;
    }

    /// <summary>Returns an endpoint at which that cluster has a quorum, or null if none shows one.</summary>
    private async Task<EtcdEndpoint?> FindQuorumAsync(EtcdEndpoint single, ulong clusterId, int minMembers)
    {
        var comparison = CreateComparison();
        List<EtcdEndpoint> asked =
        [
            .. connection.Endpoints.GetServers().Where(other => other != single),
            .. Enumerable.Repeat(single, ConnectionsToOwnAddress),
        ];
        var answers = await Task.WhenAll(
            asked.Select(endpoint => comparison.HasQuorumAsync(endpoint.Address, clusterId, minMembers))
        );
        return asked.Where((_, index) => answers[index]).FirstOrDefault();
    }

    private EtcdComparison CreateComparison() => new(connection, new(connection.Now + Timeout, CancellationToken.None));

    /// <summary>Returns the cluster ID of the etcd that <c>haagentctl recover</c> has given up, or null.</summary>
    private ulong? FindAbandonedId(RangeResponse read)
    {
        var keys = read.Kvs.Select(key => EtcdRequests.ToStoredKey(key, connection.Keys.Prefix));
        var recovery = keys.Where(key => key.Name == DcsKeys.GetName(DcsRecord.Recovery));
        return ClusterStateParser.Parse(recovery).Recovery?.AbandonedDcs;
    }
}
