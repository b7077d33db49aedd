using System.Collections.Immutable;
using System.Net;
using DnsClient;

namespace HaAgent.Dcs.Etcd.Discovery;

/// <summary>Queries DNS for SRV records, which the .NET resolver does not support.</summary>
/// <param name="servers">The name servers to query. If null, <c>/etc/resolv.conf</c> is read for each query.</param>
internal sealed class SrvResolver(ImmutableArray<IPEndPoint>? servers = null)
{
    private const string ResolvConfPath = "/etc/resolv.conf";
    private const int DnsPort = 53;
    private const int Rounds = 2;
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>Resolves the SRV records of <paramref name="name"/>.</summary>
    /// <returns>
    /// The targets, ordered by priority and weight. Empty if a name server confirms that there are none.
    /// </returns>
    /// <exception cref="IOException">
    /// Every name server failed or timed out, so it is unknown whether records exist.
    /// </exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task<ImmutableArray<DnsEndPoint>> ResolveAsync(string name, CancellationToken cancellationToken)
    {
        var nameServers = servers
            ?? ParseResolvConf(await File.ReadAllLinesAsync(ResolvConfPath, cancellationToken).ConfigureAwait(false));
        var lastError = "";
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var server in nameServers)
            {
                try
                {
                    var response = await CreateClient(server)
                        .QueryAsync(name, QueryType.SRV, cancellationToken: cancellationToken)
                        .ConfigureAwait(false);
                    if (
                        response.Header.ResponseCode
                        is DnsHeaderResponseCode.NoError
                            or DnsHeaderResponseCode.NotExistentDomain
                    )
                    {
                        return GetTargets(response);
                    }

                    lastError = $"{server} returned an error: {response.ErrorMessage}";
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    // The response is untrusted input, and a malformed one can make DnsClient throw any exception.
                    cancellationToken.ThrowIfCancellationRequested();
                    lastError = $"{server}: {(e.InnerException ?? e).Message}";
                }
            }
        }

        throw new IOException($"no name server answered for {name} ({lastError})");
    }

    /// <summary>
    /// Returns the name servers in <c>resolv.conf</c>, or the loopback address if the file lists none.
    /// </summary>
    /// <remarks>
    /// DnsClient's own parser is not used: if an address is followed by a space or a comment, that parser drops the
    /// address and all later ones.
    /// </remarks>
    internal static ImmutableArray<IPEndPoint> ParseResolvConf(IEnumerable<string> lines)
    {
        var found = ImmutableArray.CreateBuilder<IPEndPoint>();
        foreach (var line in lines)
        {
            var fields = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
            if (fields is ["nameserver", var address, ..] && IPAddress.TryParse(address, out var parsed))
            {
                found.Add(new IPEndPoint(parsed, DnsPort));
            }
        }

        return found.Count > 0 ? found.ToImmutable() : [new IPEndPoint(IPAddress.Loopback, DnsPort)];
    }

    private static ImmutableArray<DnsEndPoint> GetTargets(IDnsQueryResponse response) =>
        [
            .. response
                .Answers.SrvRecords()
                .Where(record => record.Target.Value != ".") // The target "." means "no such service" (RFC 2782).
                .OrderBy(record => record.Priority)
                .ThenByDescending(record => record.Weight)
                .Select(record => new DnsEndPoint(record.Target.Value.TrimEnd('.'), record.Port)),
        ];

    /// <summary>
    /// Creates a client that queries one server once. <see cref="ResolveAsync"/> handles the retries.
    /// </summary>
    private static LookupClient CreateClient(IPEndPoint server) =>
        new(
            new LookupClientOptions(server)
            {
                Timeout = QueryTimeout,
                Retries = 0,
                ContinueOnDnsError = false,
                UseCache = false,
            }
        );
}
