using HaAgent.Core.Cluster;
using HaAgent.Core.Formats;

namespace HaAgent.Ctl.Members;

/// <summary>The address of a member's PostgreSQL server, taken from its <c>conn_url</c>.</summary>
/// <param name="Host">A host name or an IP address. An IPv6 address has no brackets.</param>
internal sealed record MemberAddress(string Host, int Port)
{
    private const int DefaultPort = 5432;

    /// <summary>Returns the member's address, or null if its <c>conn_url</c> is missing or invalid.</summary>
    public static MemberAddress? From(Member member)
    {
        var url = member.ConnUrl ?? "";
        var schemeEnd = url.IndexOf("://", StringComparison.Ordinal);
        if (schemeEnd < 0)
        {
            return null;
        }

        var authority = url[(schemeEnd + "://".Length)..].Split('/', '?')[0];
        authority = authority[(authority.LastIndexOf('@') + 1)..];
        return ValueParsers.ParseHostAndPort(authority, DefaultPort) is var (host, port) && host.Length > 0
            ? new MemberAddress(host, port)
            : null;
    }
}
