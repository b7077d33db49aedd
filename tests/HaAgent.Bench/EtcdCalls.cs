using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Testing.Etcd;

namespace HaAgent.Bench;

/// <summary>What the clients of an etcd have asked of it since its start, by method.</summary>
/// <remarks>
/// By its own <c>/metrics</c>: a call without a stream counts when it begins, a stream by each message from the client, such as one renewal of a lease.
/// What comes through the JSON gateway, as Patroni's calls do, is passed on as the same calls.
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
                "This etcd does not count its calls in grpc_server_started_total and grpc_server_msg_received_total."
            );
        }

        return new(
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

    /// <summary>The methods that were called, the most frequent first: <c>Range 12.0, Txn 6.0</c>.</summary>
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
