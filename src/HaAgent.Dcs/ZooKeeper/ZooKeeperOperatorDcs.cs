using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Dcs.ZooKeeper.Client;
using HaAgent.Dcs.ZooKeeper.Nodes;
using HaAgent.Dcs.ZooKeeper.Options;
using HaAgent.Dcs.ZooKeeper.Protocol;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.ZooKeeper;

/// <summary>The connection of <c>haagentctl</c> to ZooKeeper.</summary>
internal sealed class ZooKeeperOperatorDcs : IOperatorDcs
{
    private const int NodesPerRequest = 200;
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(4);

    private readonly ZooKeeperConnection _connection;
    private readonly NodeStore _nodes;

    public ZooKeeperOperatorDcs(ZooKeeperOptions options, TimeProvider clock)
    {
        _connection = new(options, CacheTiming.Default, clock, NullLogger.Instance);
        _nodes = new(_connection, new(_connection));
    }

    public string Name => ZooKeeperOptions.ProductName;

    public string Address => _connection.Options.Address;

    public string LastFailure => _connection.LastError?.Message ?? "";

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        _nodes.ReadAsync(new(deadline, cancellationToken));

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => _nodes.WriteAsync(record, value, expected, new(deadline, cancellationToken));

    public async Task<DcsCheckResult> CheckAsync(CancellationToken cancellationToken) =>
        await _nodes.FindAccessErrorAsync(new(_connection.Now + (2 * ProbeTimeout), cancellationToken)) is { } error
            ? new([new(ZooKeeperSchema.Hosts.Path, Address, $"{error.Message}.")])
            : new([]) { LeaseTerms = _nodes.Session.Terms };

    /// <remarks>The configured hosts are taken for the voting servers.</remarks>
    public async Task<DcsSurvey> SurveyAsync(CancellationToken cancellationToken)
    {
        var options = _connection.Options;
        var errors = await Task.WhenAll(options.Servers.Select(server => ProbeAsync(server, cancellationToken)));
        var denial = Array.Find(errors, error => error is { IsDenial: true });
        var failure = denial is null ? DcsAvailability.Unreachable : DcsAvailability.Denied;
        var isRemote = !options.Servers.All(server => LoopbackHost.Matches(server.IdnHost));
        return new(
            errors.Contains(null) ? DcsAvailability.Available : failure,
            [.. options.Servers.Zip(errors, (server, error) => new DcsServerState(server.Authority, error is null))]
        )
        {
            Error = (denial ?? errors[0])?.Message ?? "",
            Command = "zkServer.sh status",
            IsOpen = isRemote && options.Tls?.ClientCertificate is null && options.Acls.Contains(NodeAcl.Open),
            IsUnencrypted = isRemote && options.Tls is null,
        };
    }

    public Task<NamespaceListing> ListClustersAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var call = new DcsCall(deadline, cancellationToken);
        var prefix = _connection.Options.Keys.NamespacePrefix;
        return _connection.RetryAsync(call, ListAsync, error => new NamespaceListing([], error.Message));

        async Task<NamespaceListing?> ListAsync() =>
            NamespaceParser.Parse(
                from key in await ReadTreeAsync(prefix, call)
                where key.Name.Length > prefix.Length
                select key with
                {
                    Name = key.Name[prefix.Length..],
                }
            );
    }

    public async Task<WriteOutcome> DeleteClusterAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var call = new DcsCall(deadline, cancellationToken);
        return await _connection.RetryAsync(call, AttemptAsync, NodeStore.ToOutcome) ?? WriteOutcome.Unknown;

        async Task<WriteOutcome?> AttemptAsync()
        {
            await _nodes.Session.RunAsync(call, _nodes.RefreshAsync);
            var tree = await ReadTreeAsync(_connection.Options.Keys.Prefix, call);
            var deletion = Enumerable
                .Reverse(tree)
                .Aggregate(new MultiRequest(), (all, key) => all.Delete(key.Name, MultiRequest.AnyVersion));
            return tree is [] || await _nodes.Session.RunAsync(call, channel => _nodes.CommitAsync(channel, deletion))
                ? WriteOutcome.Written
                : null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _nodes.Session.CloseAsync();
        _connection.Dispose();
    }

    /// <summary>Returns the readable nodes of a tree, named by their paths, each before its children.</summary>
    private async Task<List<StoredKey>> ReadTreeAsync(string root, DcsCall call)
    {
        List<string> paths = [$"/{root.Trim('/')}"];
        List<StoredKey> nodes = [];
        for (var done = 0; done < paths.Count; )
        {
            var batch = paths.Skip(done).Take(NodesPerRequest).ToList();
            var request = batch.Aggregate(new MultiRequest(), (all, path) => all.GetData(path).GetChildren(path));
            var (_, results) = await _nodes.Session.RunAsync(call, channel => channel.SendAsync(request));
            nodes.AddRange(results.Select(result => result.Node?.Key).OfType<StoredKey>());
            paths.AddRange(results.SelectMany(result => result.Children));
            done += batch.Count;
        }

        return nodes;
    }

    private async Task<ZooKeeperException?> ProbeAsync(Uri server, CancellationToken cancellationToken)
    {
        await using var single = new ZooKeeperOperatorDcs(
            _connection.Options with
            {
                Servers = [server],
            },
            _connection.Clock
        );
        return await single.ReadFreshAsync(_connection.Now + ProbeTimeout, cancellationToken) is DcsReading.Available
            ? null
            : single._connection.LastError;
    }
}
