using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>
/// Summarizes the failures of individual etcd requests as one outage. Logs a message with the cause when the outage
/// starts, a reminder every five minutes, and a message when the outage ends. Thread-safe.
/// </summary>
internal sealed class EtcdOutageReporter(Func<Instant> getNow, ILogger log)
{
    /// <summary>An outage shorter than this, such as one closed connection, is not reported.</summary>
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(1);

    /// <summary>After this time, an outage is reported even if some endpoints have not been tried.</summary>
    private static readonly TimeSpan MaxReportDelay = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();

    /// <summary>The last failure of each endpoint since the last success.</summary>
    private readonly SortedDictionary<string, GrpcStatus> _failures = new(StringComparer.Ordinal);
    private Instant _failingSince;
    private Instant? _reportedAt;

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
            var now = getNow();
            _failingSince = _failures.Count == 0 ? now : _failingSince;
            var startsWithEndpoint = status.Message.StartsWith(endpoint, StringComparison.Ordinal);
            _failures[endpoint] = startsWithEndpoint ? status : status.WithEndpoint(endpoint);
            var duration = now - _failingSince;
            var delay = _failures.Count >= endpointCount ? MinDuration : MaxReportDelay;
            if (_reportedAt is null && duration >= delay)
            {
                _reportedAt = now;
                DcsLog.OutageStarted(log, DescribeCause(), DescribeFailures());
            }
            else if (now - _reportedAt >= ReminderInterval)
            {
                _reportedAt = now;
                DcsLog.OutageContinues(log, duration.TotalSeconds, DescribeCause(), DescribeFailures());
            }
        }
    }

    /// <summary>Records the success of a request that needs a quorum, and logs the end of a reported outage.</summary>
    public void RecordSuccess()
    {
        lock (_lock)
        {
            if (_reportedAt is not null)
            {
                DcsLog.OutageEnded(log, (getNow() - _failingSince).TotalSeconds);
            }

            _reportedAt = null;
            _failures.Clear();
        }
    }

    private string DescribeFailures() => string.Join("; ", _failures.Values);

    // Requests to an etcd member that has lost its quorum just time out, so the cause must be inferred from the
    // failures of all endpoints.
    private string DescribeCause()
    {
        var failures = _failures.Values;
        if (failures.Any(status => EtcdErrors.Classify(status) is EtcdStatusKind.NeedsLogin or EtcdStatusKind.Refused))
        {
            return "it rejects the requests of this agent";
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
