using System.Net;
using HaAgent.Configuration.Options;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.HaProxy;

/// <summary>Formats a <c>haproxy.cfg</c> for HAProxy 2.6 or newer.</summary>
internal sealed class HaProxyConfigWriter(HaProxyLayout layout)
{
    private const string Defaults = """

        defaults
            mode tcp
            retries 2
            option redispatch 1
            option tcpka
            # A statement can run for hours without output. Keepalives detect a lost client or server instead.
            timeout client 24d
            timeout server 24d
            timeout client-fin 1m
            timeout server-fin 1m
            clitcpka-idle 60s
            clitcpka-intvl 10s
            # A server stays up if its agent stalls for less than 15 s, or restarts within 6 s.
            # The TLS handshake of a check must end within both "timeout connect" and "inter".
            timeout connect 3s
            timeout check 5s
            default-server inter 3s downinter 500ms fall 3 rise 2 init-addr libc,none
        """;

    /// <summary>The backend of the port that bypasses the poolers.</summary>
    public static readonly HaProxyBackend DirectBackend = new("haagent-direct", HaProxyCheck.Parse("/primary")!);

    private IEnumerable<HaProxySocket> TcpSockets => layout.AdminSockets.Where(socket => socket.Path is null);

    /// <summary>Returns the whole file, without a trailing newline.</summary>
    public string Format() =>
        string.Join(
            '\n',
            [
                $"# HAProxy for the cluster {PrintableText.Escape(layout.Scope)}, printed by \"haagentctl haproxy-config\".",
                "global",
                "    maxconn 2000",
                "    # After a start or a reload, every server counts as up until its first check.",
                "    max-spread-checks 10ms",
                .. layout.AdminSockets.Select(FormatStatsSocket),
                Defaults,
                .. layout.Listeners.SelectMany(listener =>
                    FormatListener(listener.Backend, listener.Port, layout.Members)
                ),
                .. FormatDirectListener(),
                .. TcpSockets.SelectMany(FormatAdminListener),
                "",
                "listen haagent-stats",
                "    mode http",
                FormatBind(layout.BindAddress?.ToString(), layout.StatsPort),
                "    stats enable",
                "    stats uri /",
            ]
        );

    private IEnumerable<string> FormatDirectListener() =>
        layout.Direct is { } direct ? FormatListener(DirectBackend, direct.Port, direct.Members) : [];

    private static string FormatStatsSocket(HaProxySocket socket) =>
        socket.Path is { } path
            ? $"    stats socket {ShellArguments.Quote(path)} mode 660 group postgres level admin"
            : $"    stats socket {GetInternalAddress(socket)} mode 600 user haproxy level admin";

    /// <summary>A <c>stats socket</c> cannot filter its clients, so a TCP socket is a proxy to this address.</summary>
    /// <remarks>It is a file, because every local user could connect to an abstract socket.</remarks>
    private static string GetInternalAddress(HaProxySocket socket) => $"/var/lib/haproxy/haagent-{socket.Port}.sock";

    private IEnumerable<string> FormatAdminListener(HaProxySocket socket) =>
        [
            "",
            "# The runtime API has no authentication, so only the members may connect.",
            $"listen haagent-admin-{socket.Port}",
            FormatBind(socket.Host is "" ? null : socket.Host, socket.Port),
            .. layout.AdminClients.Select(address => $"    acl member src {address}"),
            "    tcp-request connection reject unless member",
            $"    server runtime-api {GetInternalAddress(socket)}",
        ];

    /// <summary>Formats the section of one backend. The lines that begin with # explain it to the operator.</summary>
    private IEnumerable<string> FormatListener(HaProxyBackend backend, int port, IReadOnlyList<HaProxyMember> members)
    {
        yield return "";
        yield return $"listen {backend.Name}";
        yield return FormatBind(layout.BindAddress?.ToString(), port);

        // A cancel request is a new connection, which must reach the pooler that has the session.
        var isHeld = layout.HoldsClients && backend.Check.Kind != HaProxyCheckKind.Reader && backend != DirectBackend;
        yield return isHeld ? "    balance source" : "    balance roundrobin";
        if (isHeld)
        {
            yield return "    # With the default hash, the retry of a connection would go to the same lost host.";
            yield return "    hash-type consistent";
        }

        yield return $"    option httpchk OPTIONS {backend.Check.Target}";
        yield return "    http-check expect status 200";

        // Other checks for reads promise something about the data, such as a limit on its lag.
        var isPlainReplica = backend.Check.Target is "/replica" or "/replica?pgbouncer=up";
        var keepsSessions = isPlainReplica || isHeld;
        if (keepsSessions)
        {
            yield return isPlainReplica
                ? "    # Running queries can finish on a replica that is being drained."
                : "    # PgBouncer holds its clients during a switchover, so their sessions must stay open.";
            yield return "    # Only the connections to a lost host are closed, after 7 s without an acknowledgement.";
        }
        else
        {
            yield return "    default-server on-marked-down shutdown-sessions";
            yield return "    # After a reload, no health check closes the older sessions.";
        }

        yield return "    srvtcpka-idle 3s";
        yield return "    srvtcpka-intvl 1s";

        // HAProxy 2.6 ignores tcp-ut on a default-server line. The timeout must exceed the usual pause of the poolers,
        // because it also applies while a pooler does not read a long query.
        var timeout = keepsSessions ? " tcp-ut 7s" : "";
        foreach (var member in members)
        {
            yield return "    " + string.Join(' ', GetServerOptions(member)) + timeout;
        }
    }

    private IEnumerable<string> GetServerOptions(HaProxyMember member)
    {
        yield return $"server {member.Name} {HaProxySocket.FormatHost(member.Server.Host)}:{member.Server.Port}";
        yield return $"check port {member.Api.Port}";
        if (member.Api.Host != member.Server.Host)
        {
            yield return $"addr {HaProxySocket.FormatHost(member.Api.Host)}";
        }

        if (member.UsesTls)
        {
            yield return string.Join(' ', GetTlsOptions(member.Api.Host));
        }
    }

    private IEnumerable<string> GetTlsOptions(string host)
    {
        yield return layout.CaFile is { } caFile
            ? $"check-ssl verify required ca-file {ShellArguments.Quote(caFile)}"
            : "check-ssl verify none";

        // HAProxy cannot compare an IP address with a certificate.
        if (!IPAddress.TryParse(host, out _))
        {
            yield return layout.CaFile is null ? $"check-sni {host}" : $"check-sni {host} verifyhost {host}";
        }

        if (layout.ClientCertificate is { } certificate)
        {
            yield return $"crt {ShellArguments.Quote(certificate)}";
        }
    }

    private string FormatBind(string? host, int port)
    {
        if (host is not null)
        {
            return $"    bind {HaProxySocket.FormatHost(host)}:{port}";
        }

        var usesIpv6 = layout.Members.Any(member => member.Server.Host.Contains(':', StringComparison.Ordinal));
        return usesIpv6 ? $"    bind [::]:{port} v4v6" : $"    bind *:{port}";
    }
}
