using System.Net;
using HaAgent.Configuration.Options;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.HaProxy;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Commands;

/// <summary><c>haproxy-config</c>: prints a <c>haproxy.cfg</c> for the current members.</summary>
internal sealed class HaProxyConfigCommand : CtlCommand
{
    private const int DefaultWritePort = 5000;
    private const int DefaultReadPort = 5001;
    private const int DefaultStatsPort = 7000;

    private static readonly OptionSpec Bind = new(
        ["--bind"],
        OptionKind.Text,
        "Listen on this IP address instead of all addresses.",
        "ADDRESS"
    );

    private static readonly OptionSpec WritePort = CreatePortOption("--write-port", "writes (default: 5000)");
    private static readonly OptionSpec ReadPort = CreatePortOption("--read-port", "reads (default: 5001)");
    private static readonly OptionSpec DirectPort = CreatePortOption("--direct-port", "the primary without a pooler");
    private static readonly OptionSpec StatsPort = CreatePortOption("--stats-port", "statistics (default: 7000)");

    private static readonly OptionSpec AdminSocket = new(
        ["--admin-socket"],
        OptionKind.Text,
        "Create this admin socket, a path or ADDRESS:PORT. Can be repeated.",
        "SOCKET"
    );

    private static readonly OptionSpec Target = new(["--target"], OptionKind.Choice, "Where to send clients.", "SERVER")
    {
        Choices = ["postgresql", "pgbouncer"],
    };

    private static readonly OptionSpec CaFile = new(
        ["--ca-file"],
        OptionKind.Text,
        "The CA of the members' REST APIs, as a path on HAProxy's host.",
        "FILE"
    );

    private static readonly OptionSpec ClientCertificate = new(
        ["--client-cert"],
        OptionKind.Text,
        "The PEM file with HAProxy's client certificate and its key, as a path on HAProxy's host.",
        "FILE"
    );

    public override CommandSpec Spec { get; } =
        new(
            "haproxy-config",
            "Print a haproxy.cfg for the current members.",
            [CommonOptions.OptionalCluster],
            [
                Bind,
                WritePort,
                ReadPort,
                DirectPort,
                StatsPort,
                AdminSocket,
                Target,
                CaFile,
                ClientCertificate,
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.Utilities,
            Details =
            [
                "The members come from the DCS, so run the command while all agents are running. The backends, the "
                    + "admin sockets and the use of PgBouncer follow haagent.haproxy and haagent.pgbouncer in the "
                    + "configuration file.",
                "To let the agents push to the direct port, add its backend haagent-direct to haagent.haproxy.backends.",
            ],
            Examples = [new CommandExample("haproxy-config demo --bind 10.0.0.10", "Accept clients on one address.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var scope = context.ClusterName;
        var options = HaProxyOptions.Read(context.Settings.Configuration);
        var pooler = new PoolerRouting(context.Settings.Configuration, options, args.GetText(Target));
        var backends = options.Backends.IsEmpty ? pooler.GetDefaultBackends() : options.Backends;
        if (pooler.HoldsClients && !backends.Any(backend => backend.Check.Kind == HaProxyCheckKind.Pooler))
        {
            context.Log.Warning(
                "No backend checks /pgbouncer, so HAProxy refuses new clients during a switchover. Use that path for writes in haagent.haproxy.backends."
            );
        }

        var layout = new HaProxyLayout
        {
            Scope = scope,
            Members = [],
            Listeners = GetListeners(args, backends),
            StatsPort = GetPort(args, StatsPort, DefaultStatsPort),
            BindAddress = GetBindAddress(args),
            HoldsClients = pooler.HoldsClients,
            AdminSockets = GetAdminSockets(args, options),
        };
        int? directPort = args.Has(DirectPort) ? GetPort(args, DirectPort, defaultPort: 0) : null;
        RequireDistinctPorts(layout, directPort);

        var poolerPort = pooler.GetPort();
        var cluster = await context.Dcs.ReadAsync();
        layout = layout with
        {
            Members = HaProxyAddresses.GetMembers(cluster, poolerPort, context),
            Direct = directPort is { } port
                ? (port, HaProxyAddresses.GetMembers(cluster, poolerPort: null, context))
                : null,
        };
        if (layout.Members.Count == 0)
        {
            throw new CtlException(
                $"The cluster {scope} has no members with a usable address. Start its agents first."
            );
        }

        if (layout.Members.Any(member => member.UsesTls))
        {
            layout = HaProxyTlsFiles.AddTo(
                layout,
                context.Settings,
                args.GetText(CaFile),
                args.GetText(ClientCertificate)
            );
        }

        if (layout.AdminSockets.Any(socket => socket.Path is null))
        {
            var sockets = layout.AdminSockets.Concat(options.Sockets);
            var clients = await HaProxyAddresses.ResolveAdminClientsAsync(layout, sockets, context);
            layout = layout with { AdminClients = clients };
        }

        context.Terminal.WriteLine(new HaProxyConfigWriter(layout).Format());
    }

    private static OptionSpec CreatePortOption(string name, string purpose) =>
        new([name], OptionKind.Integer, $"The port for {purpose}.", "PORT");

    private static int GetPort(ParsedArguments args, OptionSpec option, int defaultPort)
    {
        var port = args.GetNumber(option) ?? defaultPort;
        return port is >= 1 and <= ushort.MaxValue
            ? (int)port
            : throw new CtlException($"{option.Names[0]} must be from 1 to 65535.");
    }

    private static IPAddress? GetBindAddress(ParsedArguments args) =>
        args.GetText(Bind) switch
        {
            null or "*" => null,
            var text when IPAddress.TryParse(text, out var address) => address,
            var text => throw new CtlException($"--bind must be an IP address, not '{PrintableText.Escape(text)}'."),
        };

    /// <summary>The first backend for writes gets the write port. The others start at the read port.</summary>
    private static List<(HaProxyBackend, int)> GetListeners(
        ParsedArguments args,
        IReadOnlyList<HaProxyBackend> backends
    )
    {
        // The settings may list the direct backend, so that the agents push to it. It has its own section.
        if (args.Has(DirectPort))
        {
            backends = [.. backends.Where(backend => backend.Name != HaProxyConfigWriter.DirectBackend.Name)];
        }

        var write = backends.FirstOrDefault(backend => backend.Check.Kind != HaProxyCheckKind.Reader);
        var writePort = GetPort(args, WritePort, DefaultWritePort);
        var readPort = GetPort(args, ReadPort, DefaultReadPort);
        var listeners = backends
            .Where(backend => backend != write)
            .Select((backend, index) => (backend, readPort + index));
        return write is null ? [.. listeners] : [(write, writePort), .. listeners];
    }

    private static List<HaProxySocket> GetAdminSockets(ParsedArguments args, HaProxyOptions options)
    {
        // The same file serves every HAProxy host, so it cannot name the address of one of them.
        var sockets = args.Has(AdminSocket)
            ? args.GetAll(AdminSocket).Select(ParseAdminSocket)
            : options.Sockets.Select(socket => IsRemote(socket) ? socket with { Host = "" } : socket);
        return [.. sockets.Distinct()];
    }

    private static bool IsRemote(HaProxySocket socket) =>
        socket.Host is not null && !(IPAddress.TryParse(socket.Host, out var address) && IPAddress.IsLoopback(address));

    private static HaProxySocket ParseAdminSocket(string text) =>
        HaProxySocket.Parse(text)
        ?? throw new CtlException(
            $"--admin-socket must be ADDRESS:PORT or an absolute path of at most 97 bytes, not '{PrintableText.Escape(text)}'."
        );

    /// <summary>HAProxy would accept a port twice, and then distribute its clients among both sections.</summary>
    private static void RequireDistinctPorts(HaProxyLayout layout, int? directPort)
    {
        var ports = layout
            .Listeners.Select(listener => listener.Port)
            .Concat(directPort is { } direct ? [layout.StatsPort, direct] : [layout.StatsPort])
            .Concat(layout.AdminSockets.Where(socket => socket.Path is null).Select(socket => socket.Port));
        if (ports.GroupBy(port => port).FirstOrDefault(uses => uses.Count() > 1) is { } repeated)
        {
            throw new CtlException($"The port {repeated.Key} would be used twice. Choose other ports.");
        }
    }
}
