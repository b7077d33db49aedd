using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;

namespace HaAgent.Dcs.Discovery;

/// <summary>The members of an etcd as the SRV records of a domain name them.</summary>
internal sealed class SrvDiscovery(EtcdOptions options, NameServers dns, TimeProvider clock)
{
    /// <summary>Stands for the domain among the endpoints: <c>srv://example.org</c>.</summary>
    public const string Scheme = "srv";

    private const string ServerPrefix = "etcd-server";
    private const string TlsSuffix = "-ssl";
    private const int LongestList = 1 << 20; // bytes; a list of members has some hundreds
    private static readonly TimeSpan MembersPatience = TimeSpan.FromSeconds(2);

    /// <summary>The first name with records is used. Names that end in <c>-ssl</c> are for TLS.</summary>
    private static readonly string[] Services =
    [
        "etcd-client-ssl",
        "etcd-client",
        "etcd-ssl",
        "etcd",
        "etcd-server-ssl",
        "etcd-server",
    ];

    /// <remarks>
    /// Somebody who can forge DNS answers can hide the services with TLS and name his own host for the others. That host would get the password.
    /// So where the section asks for TLS, only the services with TLS are used.
    /// </remarks>
    /// <exception cref="IOException">Nothing was found, or it is not known whether there is something.</exception>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was signalled.</exception>
    public async Task<ImmutableArray<Uri>> FindAsync(CancellationToken stop)
    {
        var domain = options.Endpoints[0].Host;
        var suffix = options.SrvSuffix is { } given ? "-" + given : "";
        foreach (var service in Services.Where(service => IsSecure(service) || !options.WantsTls))
        {
            // A name server that fails ends the search: going on could choose the plain service of a cluster that speaks TLS.
            var servers = await dns.FindAsync($"_{service}{suffix}._tcp.{domain}", stop).ConfigureAwait(false);
            var scheme = IsSecure(service) ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
            var found = servers
                .Select(server => new UriBuilder(scheme, server.Host, server.Port).Uri)
                .Distinct()
                .ToImmutableArray();
            if (found.Length > 0 && service.StartsWith(ServerPrefix, StringComparison.Ordinal))
            {
                found = await ClientUrlsAsync(found, stop).ConfigureAwait(false);
            }

            if (found.Length > 0)
            {
                return found;
            }
        }

        throw new IOException(
            options.WantsTls
                ? $"{domain} has no SRV record of an etcd with TLS, which {options.SectionName} asks for, such as _etcd-client-ssl{suffix}._tcp.{domain}"
                : $"{domain} has no SRV record of etcd, such as _etcd-client{suffix}._tcp.{domain}"
        );
    }

    private static bool IsSecure(string service) => service.EndsWith(TlsSuffix, StringComparison.Ordinal);

    /// <summary>
    /// Records for servers name the ports on which the members of etcd talk to each other. These members then tell where they serve clients.
    /// </summary>
    private async Task<ImmutableArray<Uri>> ClientUrlsAsync(ImmutableArray<Uri> peers, CancellationToken stop)
    {
        using var http = new HttpClient(Http2Handlers.Create(MembersPatience, options.Tls))
        {
            Timeout = Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = LongestList,
        };
        var problem = "";
        foreach (var peer in peers)
        {
            using var deadline = new CancellationTokenSource(MembersPatience, clock);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
            try
            {
                using var document = JsonDocument.Parse(
                    await http.GetStringAsync(new Uri(peer, "/members"), either.Token).ConfigureAwait(false)
                );
                var urls = document
                    .RootElement.EnumerateArray()
                    .SelectMany(member => member.GetProperty("clientURLs").EnumerateArray())
                    .Select(url => new Uri(url.GetString() ?? ""))
                    .Where(url =>
                        url.Scheme == Uri.UriSchemeHttps || (url.Scheme == Uri.UriSchemeHttp && !options.WantsTls)
                    );
                return [.. urls.Distinct()];
            }
            catch (Exception e)
                when (e
                        is HttpRequestException
                            or JsonException
                            or InvalidOperationException
                            or KeyNotFoundException
                            or UriFormatException
                            or OperationCanceledException
                    && !stop.IsCancellationRequested
                )
            {
                problem = $"{peer}: {e.Message}";
            }
        }

        throw new IOException($"no etcd server tells where its clients are served ({problem})");
    }
}
