using HaAgent.Configuration.Options;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.HaProxy;

/// <summary>The addresses that HAProxy needs for one member. All values are safe in its configuration.</summary>
/// <param name="Server">Where clients are sent: PostgreSQL or PgBouncer.</param>
/// <param name="Api">Where health checks are sent.</param>
internal sealed record HaProxyMember(string Name, MemberAddress Server, MemberAddress Api, bool UsesTls)
{
    /// <summary>Returns null if the member key lacks a usable address.</summary>
    /// <param name="poolerPort">
    /// The port of PgBouncer on a member without <c>proxy_address</c>, or null to send clients to PostgreSQL.
    /// </param>
    public static HaProxyMember? From(Member member, int? poolerPort)
    {
        var usesTls = member.ApiUrl?.StartsWith("https://", StringComparison.OrdinalIgnoreCase) == true;
        var server = ParseAddress(member.ConnUrl, 5432);
        if (server is null || ParseAddress(member.ApiUrl, usesTls ? 443 : 80) is not { } api)
        {
            return null;
        }

        if (poolerPort is { } port)
        {
            server = ParseAddress(member.ParseRecord().GetText("proxy_url"), port) ?? server with { Port = port };
        }

        return new HaProxyMember(HaProxyBackend.ToIdentifier(member.Name.Value), server, api, usesTls);
    }

    private static MemberAddress? ParseAddress(string? url, int defaultPort) =>
        MemberUrl.GetAddress(url, defaultPort) is (var host, > 0 and var port) && HaProxySocket.IsHost(host)
            ? new MemberAddress(host, port)
            : null;
}
