using System.Collections.Immutable;
using System.Net;
using DnsClient;

namespace HaAgent.Dcs.Discovery;

/// <summary>Queries DNS for SRV records, which the .NET resolver does not support.</summary>
/// <param name="servers">The name servers to query. If null, <c>/etc/resolv.conf</c> is read for each query.</param>
internal sealed class NameServers(ImmutableArray<IPEndPoint>? servers = null)
{
    private const string ResolverFile = "/etc/resolv.conf";
    private const int Port = 53;
    private const int Rounds = 2;
    private static readonly TimeSpan PerTry = TimeSpan.FromSeconds(1.5);

    /// <summary>Resolves the SRV records of <paramref name="name"/>.</summary>
    /// <returns>
    /// The targets, ordered by priority and weight. Empty if a name server confirms that there are none.
    /// </returns>
    /// <exception cref="IOException">No name server responded, so it is unknown whether records exist.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task<ImmutableArray<DnsEndPoint>> FindAsync(string name, CancellationToken stop)
    {
        var asked = servers ?? Read(await File.ReadAllLinesAsync(ResolverFile, stop).ConfigureAwait(false));
        var problem = "";
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var server in asked)
            {
                try
                {
                    var answer = await Client(server)
                        .QueryAsync(name, QueryType.SRV, cancellationToken: stop)
                        .ConfigureAwait(false);
                    if (
                        answer.Header.ResponseCode
                        is DnsHeaderResponseCode.NoError
                            or DnsHeaderResponseCode.NotExistentDomain
                    )
                    {
                        return GetTargets(answer);
                    }

                    problem = $"{server} returned an error: {answer.ErrorMessage}";
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    // The response is untrusted input, and a malformed one can make DnsClient throw any exception.
                    stop.ThrowIfCancellationRequested();
                    problem = $"{server}: {(e.InnerException ?? e).Message}";
                }
            }
        }

        throw new IOException($"no name server answered for {name} ({problem})");
    }

    /// <summary>
    /// Returns the name servers in <c>resolv.conf</c>, or the loopback address if the file lists none.
    /// </summary>
    /// <remarks>
    /// The parser of DnsClient is not used: it skips an address that is followed by a space or a comment, and all
    /// addresses after that one.
    /// </remarks>
    internal static ImmutableArray<IPEndPoint> Read(IEnumerable<string> resolverFile)
    {
        var found = ImmutableArray.CreateBuilder<IPEndPoint>();
        foreach (var line in resolverFile)
        {
            var words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
            if (words is ["nameserver", var address, ..] && IPAddress.TryParse(address, out var parsed))
            {
                found.Add(new IPEndPoint(parsed, Port));
            }
        }

        return found.Count > 0 ? found.ToImmutable() : [new IPEndPoint(IPAddress.Loopback, Port)];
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

    /// <summary>Creates a client that queries one server once. <see cref="FindAsync"/> handles the retries.</summary>
    private static LookupClient Client(IPEndPoint server) =>
        new(
            new LookupClientOptions(server)
            {
                Timeout = PerTry,
                Retries = 0,
                ContinueOnDnsError = false,
                UseCache = false,
            }
        );
}
