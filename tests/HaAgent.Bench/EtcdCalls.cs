using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Testing.Etcd;

namespace HaAgent.Bench;

/// <summary>The number of calls that an etcd cluster has received, by gRPC method.</summary>
/// <remarks>
/// The numbers come from etcd's <c>/metrics</c>. A unary call counts once. A stream counts once for each message from
/// the client, such as a lease renewal. Patroni uses the JSON gateway, whose requests etcd counts as the same gRPC
/// calls.
/// </remarks>
internal sealed partial class EtcdCalls
{
    private readonly IReadOnlyDictionary<string, double> _byMethod;

    private EtcdCalls(IReadOnlyDictionary<string, double> byMethod) => _byMethod = byMethod;

    public double All => _byMethod.Values.Sum();

    public static async Task<EtcdCalls> ReadAsync(EtcdServers store)
    {
        var metrics = await Task.WhenAll(store.Members.Select(member => member.MetricsAsync()));
        var counters = metrics.SelectMany(text => Counter().Matches(text)).ToArray();
        if (counters.Length == 0)
        {
            throw new InvalidOperationException(
                "This etcd does not export grpc_server_started_total and grpc_server_msg_received_total."
            );
        }

        return new EtcdCalls(
            counters
                .Where(found =>
                    found.Groups["counts"].Value == (found.Groups["type"].Value == "unary" ? "started" : "msg_received")
                )
                .GroupBy(found => found.Groups["method"].Value)
                .ToDictionary(calls => calls.Key, calls => calls.Sum(call => Number(call.Groups["value"].Value)))
        );
    }

    public EtcdCalls Since(EtcdCalls before) =>
        new(
            _byMethod.ToDictionary(
                method => method.Key,
                method => method.Value - before._byMethod.GetValueOrDefault(method.Key)
            )
        );

    /// <summary>Formats the calls per minute, the most frequent method first: <c>Range 12.0, Txn 6.0</c>.</summary>
    public string PerMinute(TimeSpan during) =>
        string.Join(
            ", ",
            _byMethod
                .Where(method => method.Value > 0)
                .OrderByDescending(method => method.Value)
                .Select(method =>
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{method.Key} {method.Value / during.TotalMinutes:0.0}"
                    )
                )
        );

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        """(?m)^grpc_server_(?<counts>started|msg_received)_total\{grpc_method="(?<method>\w+)",grpc_service="[\w.]+",grpc_type="(?<type>\w+)"\} (?<value>\S+)$"""
    )]
    private static partial Regex Counter();
}
