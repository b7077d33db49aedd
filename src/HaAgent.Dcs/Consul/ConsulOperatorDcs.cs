using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Keys;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Consul.Survey;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Consul;

/// <summary>The connection of <c>haagentctl</c> to Consul. All of its reads are consistent.</summary>
internal sealed class ConsulOperatorDcs : IOperatorDcs
{
    private readonly ConsulConnection _connection;
    private readonly ConsulKeyStore _keys;

    public ConsulOperatorDcs(ConsulOptions options, TimeProvider clock)
    {
        _connection = new ConsulConnection(options, CacheTiming.Default, clock, NullLogger.Instance);
        _keys = new ConsulKeyStore(_connection);
    }

    public string Name => ConsulBackend.ProductName;

    public string Address => _connection.Address;

    public string LastFailure => _connection.LastError?.Message ?? "";

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        _keys.ReadAsync(new(deadline, cancellationToken));

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => _keys.WriteAsync(DcsKeys.GetName(record), value, expected, new(deadline, cancellationToken));

    public Task<DcsSurvey> SurveyAsync(CancellationToken cancellationToken) =>
        new ConsulSurveyor(_connection, cancellationToken).RunAsync();

    public async Task<WriteOutcome> DeleteClusterAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var call = new DcsCall(deadline, cancellationToken);
        var commit = await _connection.RetryAsync(() => _keys.CommitAsync(_keys.Begin().DeleteAll(), call), call);
        return commit switch
        {
            { Value.IsApplied: true } => WriteOutcome.Written,
            { Error.IsPermanent: true } => WriteOutcome.Denied,
            _ => WriteOutcome.Unknown,
        };
    }

    public async Task<NamespaceListing> ListClustersAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var keys = await _keys.ListNamespaceAsync(new(deadline, cancellationToken));
        return keys.HasFailed ? new NamespaceListing([], keys.Error.Message) : NamespaceParser.Parse(keys.Value);
    }

    public ValueTask DisposeAsync()
    {
        _connection.Dispose();
        return ValueTask.CompletedTask;
    }
}
