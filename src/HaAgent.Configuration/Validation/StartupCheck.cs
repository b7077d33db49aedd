using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>
/// Checks the configuration at startup, and throws at the first error. If PostgreSQL may be running, DNS, port and TLS
/// errors are only warnings.
/// </summary>
/// <remarks>The check reads files and uses the network, but changes nothing on disk or in the DCS.</remarks>
public static class StartupCheck
{
    private const int DefaultPostgresPort = 5432;

    private static readonly string[] TimingSettings = ["ttl", "loop_wait", "retry_timeout"];

    /// <summary>Runs all checks.</summary>
    /// <returns>Warnings about settings that are ignored, adjusted or could not be checked.</returns>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public static async Task<ImmutableArray<string>> RunAsync(
        LocalConfiguration configuration,
        CancellationToken cancellationToken
    )
    {
        var root = configuration.Root;
        RequireSetting(root, "name", "Specify a node name that is unique in the cluster.");
        RequireSetting(root, "scope", "Specify the cluster name, which must be the same on all nodes.");
        var report = UnsupportedFeatureCheck.Check(root);
        if (report.Errors.Length > 0)
        {
            throw report.Errors[0];
        }

        LocalConfigurationChecks.ThrowFirst(LocalConfigurationChecks.GetAgentErrors(root));
        var restapi = RestApiOptions.Read(root);
        var log = LogOptions.Read(root);
        RequireSetting(root, "postgresql.data_dir", "Specify the path of PostgreSQL's data directory.");
        RequireSetting(
            root,
            "postgresql.listen",
            "Specify the addresses and the port of PostgreSQL, e.g. 0.0.0.0:5432."
        );
        var postgresql = ParseAddress(root, "postgresql.listen", DefaultPostgresPort);
        CheckTimingSettings(root);
        var notices = ImmutableArray.CreateBuilder<string>();
        foreach (var source in new[] { configuration.Warnings, report.Notices, restapi.Notices, log.Notices })
        {
            notices.AddRange(source);
        }

        notices.AddRange(ConnectionSecurityChecks.GetWarnings(root));
        var ownHosts = GetOwnHosts(root, restapi, postgresql.Host);
        NetworkProbes.Prefetch(ownHosts.Select(own => own.Host));
        await CheckDcsHostsAsync(root, notices, cancellationToken);
        try
        {
            await CheckHostNamesAsync(root, ownHosts, notices, cancellationToken);
            await CheckPortsAsync(configuration, restapi, postgresql, cancellationToken);
            TlsFilesCheck.Run(restapi.Tls, CtlOptions.Read(root), notices);
        }
        catch (ConfigurationException e) when (MayServerBeRunning(root))
        {
            // PostgreSQL may be running as a primary, so only warn. Leaving the server unmanaged is worse than running
            // the agent without a working REST API.
            notices.Add(e.Message);
        }

        return notices.ToImmutable();
    }

    private static void RequireSetting(JsonObject root, string path, string remedy)
    {
        var node = SettingTree.Find(root, path);
        if (node is JsonObject or JsonArray)
        {
            throw new ConfigurationException(path, SettingTree.FormatValue(path, node), "expected a string. " + remedy);
        }

        if (string.IsNullOrWhiteSpace(ValueParsers.GetText(node)))
        {
            throw new ConfigurationException(path, value: null, "is not set. " + remedy);
        }
    }

    private static (string Host, int Port) ParseAddress(JsonObject root, string path, int? defaultPort)
    {
        var text = ValueParsers.GetText(SettingTree.Find(root, path));
        return ValueParsers.ParseHostAndPort(text, defaultPort)
            ?? throw new ConfigurationException(path, text, "expected <HOST>:<PORT> with a port from 0 to 65535.");
    }

    /// <summary>
    /// Rejects timing settings in <c>bootstrap.dcs</c> that are not a positive whole number of seconds. Values that
    /// violate <c>loop_wait + 2 * retry_timeout &lt;= ttl</c> are not rejected, because they are adjusted when they
    /// are applied.
    /// </summary>
    private static void CheckTimingSettings(JsonObject root)
    {
        foreach (var name in TimingSettings)
        {
            var path = "bootstrap.dcs." + name;
            var node = SettingTree.Find(root, path);
            if (node is null)
            {
                continue;
            }

            var isSeconds =
                node.GetValueKind() is JsonValueKind.Number or JsonValueKind.String
                && int.TryParse(
                    ValueParsers.GetText(node),
                    NumberStyles.None,
                    CultureInfo.InvariantCulture,
                    out var seconds
                )
                && seconds > 0;
            if (!isSeconds)
            {
                throw new ConfigurationException(
                    path,
                    TextualForm.Format(node),
                    "must be a positive whole number of seconds."
                );
            }
        }
    }

    private static async Task CheckDcsHostsAsync(
        JsonObject root,
        ImmutableArray<string>.Builder notices,
        CancellationToken cancellationToken
    )
    {
        if (DcsSections.Find(root) is not var (name, section))
        {
            throw new ConfigurationException(
                "etcd3",
                value: null,
                "is not set. Specify the DCS, e.g. etcd3: {hosts: [10.0.0.1:2379]} or consul: {host: 127.0.0.1:8500}."
            );
        }

        var key = name == DcsSections.Consul ? FindConsulAddressKey(section) : GetEtcdAddressKey(name, section);
        if (key is not ("proxy" or "url" or "hosts" or "host"))
        {
            // There is no host name to check. The SRV records of etcd may not exist yet.
            return;
        }

        var path = $"{name}.{key}";
        if (path == "consul.host" && TextualForm.Format(section[key]).Contains("://", StringComparison.Ordinal))
        {
            throw new ConfigurationException(path, value: null, "is a URL. Write host:port, or use consul.url.");
        }

        var hosts = DcsAddressParser.ParseHosts(section, path, key);
        NetworkProbes.Prefetch(hosts);
        var unresolved = new List<string>();
        foreach (var host in hosts)
        {
            if (await NetworkProbes.ResolveAsync(host, cancellationToken) == NetworkProbes.Resolution.DoesNotExist)
            {
                unresolved.Add(host);
            }
        }

        if (unresolved.Count == hosts.Count && !MayServerBeRunning(root))
        {
            // A URL may contain a password, so only plain addresses are printed.
            throw new ConfigurationException(
                path,
                key is "hosts" or "host" ? TextualForm.Format(section[key]) : null,
                DescribeUnknownHost(string.Join(", ", unresolved))
            );
        }

        notices.AddRange(
            unresolved.Select(host => $"{path}: the host {host} does not exist: its name cannot be resolved.")
        );
    }

    /// <summary>Returns null if the section has no address, which selects the Consul agent on this host.</summary>
    private static string? FindConsulAddressKey(JsonObject section) =>
        Array.Find(["url", "host"], key => PythonTruth.IsTruthy(section[key]));

    private static string GetEtcdAddressKey(string name, JsonObject section) =>
        DcsSections.AddressKeys.Concat(DcsSections.SrvAliases).FirstOrDefault(key => PythonTruth.IsTruthy(section[key]))
        ?? throw new ConfigurationException(
            name,
            value: null,
            "contains no address. Set one of hosts, host, url, proxy or srv."
        );

    private static List<(string Path, string Host)> GetOwnHosts(
        JsonObject root,
        RestApiOptions restapi,
        string postgresqlHosts
    )
    {
        var hosts = new List<(string Path, string Host)> { ("restapi.listen", restapi.ListenHost) };
        hosts.AddRange(postgresqlHosts.Split(',').Select(host => ("postgresql.listen", host)));
        foreach (var path in new[] { "restapi.connect_address", "postgresql.connect_address" })
        {
            if (PythonTruth.IsTruthy(SettingTree.Find(root, path)))
            {
                hosts.Add(
                    (
                        path,
                        ParseAddress(
                            root,
                            path,
                            path.StartsWith("restapi", StringComparison.Ordinal) ? null : DefaultPostgresPort
                        ).Host
                    )
                );
            }
        }

        return hosts;
    }

    private static async Task CheckHostNamesAsync(
        JsonObject root,
        List<(string Path, string Host)> hosts,
        ImmutableArray<string>.Builder notices,
        CancellationToken cancellationToken
    )
    {
        foreach (var (path, host) in hosts)
        {
            switch (await NetworkProbes.ResolveAsync(host, cancellationToken))
            {
                case NetworkProbes.Resolution.DoesNotExist:
                    throw new ConfigurationException(
                        path,
                        ValueParsers.GetText(SettingTree.Find(root, path)),
                        DescribeUnknownHost(host)
                    );
                case NetworkProbes.Resolution.Unknown:
                    notices.Add($"{path}: could not check whether the host {host} exists: no name server responded.");
                    break;
                default:
                    break;
            }
        }
    }

    private static async Task CheckPortsAsync(
        LocalConfiguration configuration,
        RestApiOptions restapi,
        (string Host, int Port) postgresql,
        CancellationToken cancellationToken
    )
    {
        var state = await NetworkProbes.ProbePortAsync(restapi.ListenHost, restapi.ListenPort, cancellationToken);
        if (DescribePortProblem(state, restapi.ListenPort) is { } restProblem)
        {
            // The message begins with Patroni's wording.
            throw ConfigurationException.WithMessage(
                "restapi.listen",
                configuration.GetText("restapi.listen"),
                FormattableString.Invariant(
                    $"Couldn't start a service on '{restapi.ListenHost}:{restapi.ListenPort}', please check your `restapi.listen` configuration: {restProblem}"
                )
            );
        }

        // If this node's PostgreSQL is already running, its port is expected to be in use.
        if (MayServerBeRunning(configuration.Root))
        {
            return;
        }

        foreach (var host in postgresql.Host.Split(','))
        {
            if (
                DescribePortProblem(
                    await NetworkProbes.ProbePortAsync(host, postgresql.Port, cancellationToken),
                    postgresql.Port
                ) is
                { } postgresProblem
            )
            {
                throw new ConfigurationException(
                    "postgresql.listen",
                    configuration.GetText("postgresql.listen"),
                    postgresProblem
                );
            }
        }
    }

    private static string DescribeUnknownHost(string host) =>
        $"the host {ConfigurationException.ToPrintable(host)} does not exist: its name cannot be resolved. Correct it, or add it to DNS or /etc/hosts.";

    /// <summary>
    /// Returns whether the data directory has a <c>postmaster.pid</c>. If so, the agent must start despite DNS, port or
    /// TLS errors, so that the server does not run unmanaged.
    /// </summary>
    private static bool MayServerBeRunning(JsonObject root) =>
        File.Exists(
            Path.Combine(ValueParsers.GetText(SettingTree.Find(root, "postgresql.data_dir")) ?? "", "postmaster.pid")
        );

    private static string? DescribePortProblem(NetworkProbes.PortState state, int port) =>
        state switch
        {
            NetworkProbes.PortState.InUse => FormattableString.Invariant(
                $"port {port} is already in use by another process. Stop that process, or choose another port."
            ),
            NetworkProbes.PortState.PermissionDenied => FormattableString.Invariant(
                $"this user may not listen on port {port}. Choose a port above 1023."
            ),
            NetworkProbes.PortState.AddressNotLocal =>
                "this host has no such address. Specify one of its addresses, or 0.0.0.0 for all.",
            _ => null,
        };
}
