using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Testing.Etcd;

namespace HaAgent.Bench.Footprint;

/// <summary>The number of calls that an etcd cluster has received, by gRPC method.</summary>
/// <remarks>
/// The numbers come from etcd's <c>/metrics</c>. A unary call counts once. A stream counts once for each message from
/// the client, such as a lease renewal. Patroni uses the JSON gateway, whose requests etcd counts as the same gRPC
/// calls.
/// </remarks>
internal sealed partial class EtcdCallCounts
{
    private readonly IReadOnlyDictionary<string, double> _byMethod;

    private EtcdCallCounts(IReadOnlyDictionary<string, double> byMethod) => _byMethod = byMethod;

    public double Total => _byMethod.Values.Sum();

    public static async Task<EtcdCallCounts> ReadAsync(EtcdServers etcd)
    {
        var metrics = await Task.WhenAll(etcd.Members.Select(member => member.GetMetricsAsync()));
        var counters = metrics.SelectMany(text => CounterPattern().Matches(text)).ToArray();
        if (counters.Length == 0)
        {
            throw new InvalidOperationException(
                "This etcd does not export grpc_server_started_total and grpc_server_msg_received_total."
            );
        }

        return new EtcdCallCounts(
            counters
                .Where(match =>
                    match.Groups["counts"].Value == (match.Groups["type"].Value == "unary" ? "started" : "msg_received")
                )
                .GroupBy(match => match.Groups["method"].Value)
                .ToDictionary(calls => calls.Key, calls => calls.Sum(call => ParseNumber(call.Groups["value"].Value)))
        );
    }

    public EtcdCallCounts Subtract(EtcdCallCounts before) =>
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

    [GeneratedRegex(
        """(?m)^grpc_server_(?<counts>started|msg_received)_total\{grpc_method="(?<method>\w+)",grpc_service="[\w.]+",grpc_type="(?<type>\w+)"\} (?<value>\S+)$"""
    )]
    private static partial Regex CounterPattern();
}
