using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Survey;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Etcd;

/// <summary>Reads and writes a cluster's keys in etcd v3, without a lease or a watch.</summary>
internal sealed class EtcdOperatorDcs(EtcdOptions options, TimeProvider clock) : IOperatorDcs
{
    private readonly EtcdConnection _connection = new(options, CacheTiming.Default, clock, new(), NullLogger.Instance);

    private EtcdClient Client => new(options, _connection);

    public string Name => EtcdBackend.ProductName;

    public string Address => string.Join(", ", options.Endpoints.Select(endpoint => endpoint.Authority));

    public string LastFailure => _connection.LastFailure;

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        Client.ReadAsync(new(deadline, cancellationToken));

    public async Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => (await Client.WriteKeyAsync(record, value, expected, new(deadline, cancellationToken))).Outcome;

    public Task<DcsSurvey> SurveyAsync(CancellationToken cancellationToken) =>
        new EtcdSurveyor(options, clock, cancellationToken).RunAsync();

    public Task<WriteOutcome> DeleteClusterAsync(Instant deadline, CancellationToken cancellationToken) =>
        Client.DeleteClusterAsync(new(deadline, cancellationToken));

    public async Task<NamespaceListing> ListClustersAsync(Instant deadline, CancellationToken cancellationToken) =>
        await Client.ListNamespaceAsync(new(deadline, cancellationToken)) is { } keys
            ? NamespaceParser.Parse(keys)
            : new NamespaceListing([], LastFailure);

    public ValueTask DisposeAsync()
    {
        _connection.Dispose();
        return ValueTask.CompletedTask;
    }
}
