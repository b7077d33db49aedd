using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>Finds the cause of failed requests for the <see cref="OutageReporter"/>. Thread-safe.</summary>
internal sealed class EtcdOutageDiagnosis(Func<Instant> getNow, ILogger log)
{
    private readonly Lock _lock = new();
    private readonly OutageReporter _reporter = new("etcd", "etcd", getNow, log);

    /// <summary>The last failure of each endpoint since the last success.</summary>
    private readonly SortedDictionary<string, GrpcStatus> _failures = new(StringComparer.Ordinal);

    /// <summary>Records a failed request, and logs the outage if a report is due.</summary>
    /// <param name="endpointCount">The number of known endpoints.</param>
    public void RecordFailure(string endpoint, GrpcStatus status, int endpointCount)
    {
        if (status.IsCausedByClient)
        {
            return;
        }

        lock (_lock)
        {
            _failures[endpoint] = status.NamesEndpoint ? status : status.WithEndpoint(endpoint);
            var details = $" ({string.Join("; ", _failures.Values)})";
            _reporter.RecordFailure(getNow(), DescribeCause(), details, _failures.Count < endpointCount);
        }
    }

    /// <summary>Records the success of a request that needs a quorum, and logs the end of a reported outage.</summary>
    public void RecordSuccess()
    {
        lock (_lock)
        {
            _reporter.RecordSuccess();
            _failures.Clear();
        }
    }

    // Requests to an etcd member that has lost its quorum just time out, so the cause must be inferred from the
    // failures of all endpoints.
    private string DescribeCause()
    {
        var failures = _failures.Values;
        if (failures.Any(EtcdErrors.IsRefusal))
        {
            return "it rejects the requests of this agent";
        }

        if (failures.Any(status => status.Origin == GrpcOrigin.SeparateCluster))
        {
            return "its addresses lead to separate clusters";
        }

        if (failures.Any(status => status.IsTlsFailure))
        {
            return "the TLS connection fails";
        }

        if (failures.Count(status => status.IsDnsFailure) * 2 >= failures.Count)
        {
            return "the DNS lookup of its host names fails";
        }

        var unreachable = failures.Count(status => status.Origin == GrpcOrigin.Transport);
        if (unreachable == failures.Count)
        {
            return "no endpoint is reachable";
        }

        if (unreachable * 2 >= failures.Count)
        {
            return $"it has probably lost its quorum, because {unreachable} of {failures.Count} endpoints are "
                + "unreachable and the others complete no requests";
        }

        return failures.Any(status => status.Origin is GrpcOrigin.Server or GrpcOrigin.Stale)
            ? "it responds but completes no requests, so it has no quorum, has no leader, or is overloaded"
            : "requests time out, so the network has failed, or etcd has no quorum or is overloaded";
    }
}
