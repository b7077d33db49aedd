using Etcdserverpb;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;
using Mvccpb;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>Keeps an agent from using more than one etcd cluster.</summary>
/// <remarks>A switch between separate etcds would look like a rollback, and could elect a second primary.</remarks>
internal sealed class EndpointVerifier(EtcdConnection connection, DcsMark recordedMark)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(9);
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private Task _searching = Task.CompletedTask;
    private Instant _nextSearchAt;

    /// <summary>Null until the first search has ended.</summary>
    private volatile SearchResult? _search;
    private volatile bool _hasSeenCluster;
    private volatile KeyValue? _initializeKey;
    private Task _comparing = Task.CompletedTask;
    private (long Epoch, string? Voters) _comparedCluster;

    private string InitializePath => connection.Keys.GetPath(DcsRecord.Initialize);

    private IEnumerable<EtcdEndpoint> Endpoints => connection.Endpoints.GetServers();

    /// <summary>
    /// Checks a read of all keys. An agent does not begin with an etcd that lacks the cluster while another address
    /// leads to a separate etcd, because the other agents may be using that one.
    /// </summary>
    /// <returns>Null if the read is accepted; otherwise the reason to reject it.</returns>
    public async Task<GrpcStatus?> CheckReadAsync(RangeResponse read, EtcdAttempt attempt)
    {
        var path = InitializePath;
        var initializeKey = read.Kvs.FirstOrDefault(key => key.Key.ToStringUtf8() == path);
        if (!_hasSeenCluster && initializeKey is null)
        {
            return await CheckEmptyEtcdAsync(read.Header, attempt.ForRequest(connection.Now));
        }

        if (attempt.Endpoint.Relation == EtcdRelation.Unknown)
        {
            attempt.Endpoint.Relation = EtcdRelation.Same;
        }

        _initializeKey = initializeKey;
        _hasSeenCluster = true;
        return null;
    }

    /// <summary>Checks an endpoint before a request is sent to it.</summary>
    /// <returns>Null if it may be used; otherwise the reason why not.</returns>
    public async ValueTask<GrpcStatus?> CheckEndpointAsync(EtcdAttempt attempt, IGrpcChannel channel)
    {
        if (attempt.Endpoint.Relation == EtcdRelation.Separate)
        {
            return GrpcStatus.SeparateCluster("the address belongs to another etcd cluster");
        }

        // If etcd has a single member, an address that could never be compared must at least have the same data.
        var isSuspect = attempt.Endpoint.Relation == EtcdRelation.Unknown && connection.Voters is { Count: 1 };
        if (!isSuspect || _initializeKey is not { } known)
        {
            return null;
        }

        var request = EtcdRequests.Read(InitializePath);
        var reply = await connection.SendUncheckedAsync(EtcdMethods.Range, request, attempt, channel);
        if (reply.Message is not { } read)
        {
            return reply.Status;
        }

        return read.Kvs.Contains(known)
            ? null
            : GrpcStatus.SeparateCluster("the address lacks the keys of the etcd that was in use");
    }

    /// <summary>Returns whether a read of all keys has the same <c>/initialize</c> as the last accepted one.</summary>
    /// <remarks>
    /// If that read preceded the end of the bootstrap, any value counts. The rules compare it with the local data.
    /// </remarks>
    public bool HasKnownCluster(RangeResponse read)
    {
        var found = read.Kvs.FirstOrDefault(key => key.Key.ToStringUtf8() == InitializePath)?.Value;
        var known = _initializeKey?.Value;
        if (found is null || found.IsEmpty)
        {
            return false;
        }

        return known is null || known.IsEmpty || known == found;
    }

    /// <summary>
    /// Starts the comparisons that are due. They must precede a switch, when the former endpoint no longer responds.
    /// </summary>
    public void CompareInBackground(EtcdEndpoint inUse, CancellationToken cancellationToken)
    {
        var others = Endpoints.Where(other => other != inUse);
        var cluster = (connection.TermTracker.Epoch, connection.Voters?.Ids);
        if (cluster != _comparedCluster)
        {
            // The members from before a recovery may return as a cluster of their own.
            _comparedCluster = cluster;
            foreach (var other in others.Where(other => other.Relation == EtcdRelation.Same))
            {
                other.Relation = EtcdRelation.Unknown;
                other.NextComparisonAt = Instant.Zero;
            }
        }

        if (_hasSeenCluster && _comparing.IsCompleted)
        {
            _comparing = CompareDueAsync(inUse, others, cancellationToken)
                .Observe("comparing the addresses of etcd", connection.Log);
        }
    }

    private async Task CompareDueAsync(
        EtcdEndpoint inUse,
        IEnumerable<EtcdEndpoint> others,
        CancellationToken cancellationToken
    )
    {
        await connection.Replacement.ReturnToReplacedEtcdAsync(inUse);
        var due = others.Where(other => !connection.Replacement.IsLeaving && connection.Now >= other.NextComparisonAt);
        await Task.WhenAll(due.Select(other => CompareAsync(inUse, other, cancellationToken)));
    }

    /// <remarks>The search outlasts the attempt, which may have too little time left to reach any address.</remarks>
    private async Task<GrpcStatus?> CheckEmptyEtcdAsync(ResponseHeader read, EtcdAttempt attempt)
    {
        lock (_lock)
        {
            if (connection.Now >= _nextSearchAt)
            {
                _nextSearchAt = connection.Now + RetryInterval;
                _searching = SearchAsync(attempt.Endpoint.Address, DiffersFromRecord(read))
                    .Observe("searching for another etcd cluster", connection.Log);
            }
        }

        if (_search is null)
        {
            var delay = attempt.Call.Deadline.DelayFrom(connection.Now) / 2;
            await _searching.WaitAsync(delay, connection.Clock, attempt.Call.Cancellation).IgnoreErrors();
            attempt.Call.Cancellation.ThrowIfCancellationRequested();
        }

        return _search switch
        {
            null => GrpcStatus.Unconfirmed("the addresses of etcd are being compared"),
            { Separate.Length: > 0 } search => GrpcStatus.SeparateCluster(
                $"{EtcdComparison.Describe(search.Separate)}; join the servers into one cluster, or correct the addresses"
            ),
            { Suspect: { } address } => GrpcStatus.SeparateCluster(
                $"this single server lacks the cluster's keys, and the cluster may still use {address.Authority}; if that etcd is gone, remove its address and restart the agent"
            ),
            _ => null,
        };
    }

    /// <summary>Returns whether this etcd has another cluster ID, or a lower revision, than the node record.</summary>
    /// <remarks>An etcd from which only the cluster's keys were deleted still matches the record.</remarks>
    private bool DiffersFromRecord(ResponseHeader read) =>
        recordedMark.ClusterId != 0
        && (read.ClusterId != recordedMark.ClusterId || read.Revision < recordedMark.Version.ToNumber());

    private async Task SearchAsync(Uri reference, bool differsFromRecord)
    {
        var comparison = new EtcdComparison(connection, new(connection.Now + Timeout, CancellationToken.None));

        // Only an etcd with one member can exist by accident: Debian's package starts one on every host.
        var mayBeStray = differsFromRecord && !await comparison.HasSeveralMembersAsync(reference);
        var addresses = await comparison.CompareAllAsync(reference, Endpoints.Select(endpoint => endpoint.Address));
        _search = new SearchResult(
            EtcdComparison.ListSeparate(reference, addresses),
            mayBeStray ? addresses[EtcdRelation.Unknown].FirstOrDefault() : null
        );
    }

    private async Task CompareAsync(EtcdEndpoint inUse, EtcdEndpoint other, CancellationToken cancellationToken)
    {
        var comparison = new EtcdComparison(connection, new(connection.Now + Timeout, cancellationToken));
        var relation = await comparison.CompareAsync(inUse.Address, other.Address);
        other.NextComparisonAt = connection.Now + (relation == EtcdRelation.Same ? RecheckInterval : RetryInterval);
        if (relation == EtcdRelation.Unknown || inUse.Relation == EtcdRelation.Separate)
        {
            return;
        }

        other.Relation = relation;
        if (relation == EtcdRelation.Separate)
        {
            connection.Notices.Add(
                $"{other} belongs to another etcd cluster than {inUse}, and is not used. To move to it, list only that etcd and restart the agent"
            );
        }
    }

    /// <param name="Separate">The addresses of separate clusters.</param>
    /// <param name="Suspect">An address that could not be compared, and may lead to the recorded etcd.</param>
    private sealed record SearchResult(Uri[] Separate, Uri? Suspect);
}
