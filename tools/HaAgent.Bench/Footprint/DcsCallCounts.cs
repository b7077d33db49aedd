using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;

namespace HaAgent.Bench.Footprint;

/// <summary>The number of calls that a DCS has received, by gRPC method or HTTP endpoint.</summary>
/// <remarks>
/// For etcd, the numbers come from <c>/metrics</c>. A unary call counts once. A stream counts once for each message
/// from the client, such as a lease renewal. Patroni uses the JSON gateway, whose requests etcd counts as the same gRPC
/// calls. For Consul, the numbers come from the logs of the client agents.
/// </remarks>
internal sealed partial class DcsCallCounts
{
    private readonly IReadOnlyDictionary<string, double> _byMethod;

    private DcsCallCounts(IReadOnlyDictionary<string, double> byMethod) => _byMethod = byMethod;

    public double Total => _byMethod.Values.Sum();

    public static async Task<DcsCallCounts> ReadAsync(DcsServers dcs) =>
        dcs is ConsulServers consul ? ReadConsul(consul) : await ReadEtcdAsync((EtcdServers)dcs);

    private static DcsCallCounts ReadConsul(ConsulServers consul) =>
        new(
            consul
                .Clients.Values.SelectMany(client => client.ReadRequests())
                .CountBy(request => $"{request.Method} {ConsulEndpointPattern().Match(request.Url).Value}")
                .ToDictionary(calls => calls.Key, calls => (double)calls.Value)
        );

    private static async Task<DcsCallCounts> ReadEtcdAsync(EtcdServers etcd)
    {
        var metrics = await Task.WhenAll(etcd.Members.Select(member => member.GetMetricsAsync()));
        var counters = metrics.SelectMany(text => CounterPattern().Matches(text)).ToArray();
        if (counters.Length == 0)
        {
            throw new InvalidOperationException(
                "This etcd does not export grpc_server_started_total and grpc_server_msg_received_total."
            );
        }

        return new DcsCallCounts(
            counters
                .Where(match =>
                    match.Groups["counts"].Value == (match.Groups["type"].Value == "unary" ? "started" : "msg_received")
                )
                .GroupBy(match => match.Groups["method"].Value)
                .ToDictionary(calls => calls.Key, calls => calls.Sum(call => ParseNumber(call.Groups["value"].Value)))
        );
    }

    public DcsCallCounts Subtract(DcsCallCounts before) =>
        new(
            _byMethod.ToDictionary(
                method => method.Key,
                method => method.Value - before._byMethod.GetValueOrDefault(method.Key)
            )
        );

    /// <summary>Formats the calls per minute, the most frequent method first: <c>Range 12.0, Txn 6.0</c>.</summary>
    public string FormatPerMinute(TimeSpan duration) =>
        string.Join(
            ", ",
            _byMethod
                .Where(method => method.Value > 0)
                .OrderByDescending(method => method.Value)
                .Select(method =>
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{method.Key} {method.Value / duration.TotalMinutes:0.0}"
                    )
                )
        );

    private static double ParseNumber(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>Matches the path of a request without a key, an id or a query.</summary>
    [GeneratedRegex(@"^/v1/(?:kv|\w+(?:/\w+)?)")]
    private static partial Regex ConsulEndpointPattern();

    [GeneratedRegex(
        """(?m)^grpc_server_(?<counts>started|msg_received)_total\{grpc_method="(?<method>\w+)",grpc_service="[\w.]+",grpc_type="(?<type>\w+)"\} (?<value>\S+)$"""
    )]
    private static partial Regex CounterPattern();
}
