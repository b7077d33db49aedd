using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Ctl.Errors;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Options;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Ctl.DcsAccess;

/// <summary>Reads and writes a cluster's keys in etcd v3, without a lease or a watch.</summary>
internal sealed class EtcdClusterDcs(EtcdOptions options, TimeProvider clock) : IClusterDcs
{
    /// <summary>The timeout of each request. It is long enough to outlast an etcd leader election.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly EtcdClient _client = new(options, EtcdTiming.Default, clock, new Random(), NullLogger.Instance);

    public async Task<ClusterState> ReadAsync(CancellationToken cancellationToken)
    {
        var reading = await _client.ReadAsync(Deadline, cancellationToken);
        if (reading is DcsReading.Available available)
        {
            return available.Cluster;
        }

        var endpoints = string.Join(", ", options.Endpoints.Select(endpoint => endpoint.Authority));
        throw new CtlException(
            $"Cannot read the cluster from etcd at {endpoints}. "
                + $"Check that etcd is running, and check the DCS settings (last error: {_client.LastFailure})."
        );
    }

    public Task<WriteOutcome> WriteFailoverAsync(string json, CancellationToken cancellationToken) =>
        _client.WriteAsync(DcsRecord.Failover, json, expected: null, Deadline, cancellationToken);

    public Task<WriteOutcome> ClearFailoverAsync(DcsVersion expected, CancellationToken cancellationToken) =>
        _client.WriteAsync(DcsRecord.Failover, FailoverRecordWriter.Cleared, expected, Deadline, cancellationToken);

    public Task<WriteOutcome> WriteRecreatedSlotsAsync(
        string json,
        DcsVersion expected,
        CancellationToken cancellationToken
    ) => _client.WriteAsync(DcsRecord.RecreatedSlots, json, expected, Deadline, cancellationToken);

    public Task<WriteOutcome> DeleteAsync(CancellationToken cancellationToken) =>
        _client.DeleteClusterAsync(Deadline, cancellationToken);

    public Task<WriteOutcome> WriteConfigAsync(string json, DcsVersion expected, CancellationToken cancellationToken) =>
        _client.WriteAsync(DcsRecord.Config, json, expected, Deadline, cancellationToken);

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    private Instant Deadline => Instant.Now(clock) + RequestTimeout;
}
