using System.Collections.Immutable;
using System.Net;
using DnsClient;

namespace HaAgent.Dcs.Discovery;

/// <summary>Looks SRV records up at the name servers of this host. The platform's resolver knows addresses only.</summary>
/// <param name="servers">Null: those of <c>/etc/resolv.conf</c>, read for each question.</param>
internal sealed class NameServers(ImmutableArray<IPEndPoint>? servers = null)
{
    private const string ResolverFile = "/etc/resolv.conf";
    private const int Port = 53;
    private const int Rounds = 2;
    private static readonly TimeSpan PerTry = TimeSpan.FromSeconds(1.5);

    /// <returns>Where the records lead to, the most wanted first. Empty when the name has none: a definite answer.</returns>
    /// <exception cref="IOException">No name server gave an answer: nothing is known.</exception>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was signalled.</exception>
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
                        // A record with the target "." says that the service does not exist.
                        return
                        [
                            .. answer
                                .Answers.SrvRecords()
                                .Where(record => record.Target.Value != ".")
                                .OrderBy(record => record.Priority)
                                .ThenByDescending(record => record.Weight)
                                .Select(record => new DnsEndPoint(record.Target.Value.TrimEnd('.'), record.Port)),
                        ];
                    }

                    problem = $"{server} answered: {answer.ErrorMessage}";
                }
                catch (Exception e) when (e is not OperationCanceledException)
                {
                    // Anybody may have sent the answer, and its content can make the library fail in many ways.
                    stop.ThrowIfCancellationRequested();
                    problem = $"{server}: {(e.InnerException ?? e).Message}";
                }
            }
        }

        throw new IOException($"no name server answered for {name} ({problem})");
    }

    /// <summary>The servers that the file names; without any, a host asks itself.</summary>
    /// <remarks>DnsClient reads it too, but misses a server with a blank or a comment behind its address, and all after it.</remarks>
    internal static ImmutableArray<IPEndPoint> Read(IEnumerable<string> resolverFile)
    {
        var found = ImmutableArray.CreateBuilder<IPEndPoint>();
        foreach (var line in resolverFile)
        {
            var words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
            if (words is ["nameserver", var address, ..] && IPAddress.TryParse(address, out var parsed))
            {
                found.Add(new(parsed, Port));
            }
        }

        return found.Count > 0 ? found.ToImmutable() : [new(IPAddress.Loopback, Port)];
    }

    /// <summary>Asks one server once. The methods above decide which server is asked next, and when.</summary>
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
