using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;

namespace HaAgent.Dcs.Etcd.Discovery;

/// <summary>Finds the client URLs of an etcd cluster from the SRV records of a domain.</summary>
internal sealed class SrvDiscovery(EtcdOptions options, SrvResolver dns, TimeProvider clock)
{
    private const string ServerPrefix = "etcd-server";
    private const string TlsSuffix = "-ssl";
    private const int MaxResponseBytes = 1 << 20; // A member list is normally a few hundred bytes.
    private static readonly TimeSpan MemberListTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The service names, in lookup order. The first name that has records is used.</summary>
    private static readonly string[] Services =
    [
        "etcd-client-ssl",
        "etcd-client",
        "etcd-ssl",
        "etcd",
        "etcd-server-ssl",
        "etcd-server",
    ];

    /// <summary>Returns the client URLs of the etcd members.</summary>
    /// <remarks>
    /// If the configuration requires TLS, only the <c>-ssl</c> services are used. Without that restriction, an attacker
    /// who can forge DNS responses could hide those services and receive the etcd password on a plaintext connection.
    /// </remarks>
    /// <exception cref="IOException">No records exist, or the lookup failed.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task<ImmutableArray<Uri>> FindAsync(CancellationToken cancellationToken)
    {
        var domain = options.Endpoints[0].Host;
        var suffix = options.SrvSuffix is { } srvSuffix ? "-" + srvSuffix : "";
        foreach (var service in Services.Where(service => UsesTls(service) || !options.RequiresTls))
        {
            // If the DNS query fails, its exception aborts the search. Continuing could select the plaintext service of
            // a cluster that also offers TLS.
            var servers = await dns.ResolveAsync($"_{service}{suffix}._tcp.{domain}", cancellationToken)
                .ConfigureAwait(false);
            var scheme = UsesTls(service) ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
            var found = servers
                .Select(server => new UriBuilder(scheme, server.Host, server.Port).Uri)
                .Distinct()
                .ToImmutableArray();
            if (found.Length > 0 && service.StartsWith(ServerPrefix, StringComparison.Ordinal))
            {
                found = await FetchClientUrlsAsync(found, cancellationToken).ConfigureAwait(false);
            }

            if (found.Length > 0)
            {
                return found;
            }
        }

        throw new IOException(
            options.RequiresTls
                ? $"{domain} has no SRV record for etcd with TLS, which {options.SectionName} requires, such as _etcd-client-ssl{suffix}._tcp.{domain}"
                : $"{domain} has no SRV record for etcd, such as _etcd-client{suffix}._tcp.{domain}"
        );
    }

    private static bool UsesTls(string service) => service.EndsWith(TlsSuffix, StringComparison.Ordinal);

    /// <summary>
    /// Fetches the client URLs of all members from the etcd peer API. The <c>etcd-server</c> records need this step,
    /// because they contain peer ports, not client ports.
    /// </summary>
    private async Task<ImmutableArray<Uri>> FetchClientUrlsAsync(
        ImmutableArray<Uri> peers,
        CancellationToken cancellationToken
    )
    {
        using var http = DcsHttpHandler.Create(MemberListTimeout, options.Tls).ToClient(MaxResponseBytes);
        var lastError = "";
        foreach (var peer in peers)
        {
            await HostResolver.Shared.PrepareAsync(peer, cancellationToken).ConfigureAwait(false);
            using var deadline = new TimeoutScope(MemberListTimeout, clock, cancellationToken);
            try
            {
                using var document = JsonDocument.Parse(
                    await http.GetStringAsync(new Uri(peer, "/members"), deadline.Token).ConfigureAwait(false)
                );
                var urls = document
                    .RootElement.EnumerateArray()
                    .SelectMany(member => member.GetProperty("clientURLs").EnumerateArray())
                    .Select(url => new Uri(url.GetString() ?? ""))
                    .Where(url => url.Scheme is "http" or "https" && options.IsUrlAllowed(url));
                return [.. urls.Distinct()];
            }
            catch (Exception e) when (IsRequestFailure(e) && !cancellationToken.IsCancellationRequested)
            {
                lastError = $"{peer}: {e.Message}";
            }
        }

        throw new IOException($"no etcd peer returned the client URLs of the members ({lastError})");
    }

    private static bool IsRequestFailure(Exception e) =>
        e
            is HttpRequestException
                or JsonException
                or InvalidOperationException
                or KeyNotFoundException
                or UriFormatException
                or OperationCanceledException;
}
