using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>The contents of the local configuration file of one agent, in Patroni's format.</summary>
public sealed record AgentConfiguration
{
    public required string Scope { get; init; }
    public required string Name { get; init; }
    public required int RestPort { get; init; }
    public required int PostgresPort { get; init; }
    public required string DataDirectory { get; init; }

    /// <summary>An object whose only key is the section of the DCS, such as <c>etcd3</c> or <c>consul</c>.</summary>
    public required JsonObject DcsSection { get; init; }

    /// <summary>The directory for the Unix socket, the password file and the agent's other runtime files.</summary>
    public required string RunDirectory { get; init; }

    /// <summary>The network namespace in which the agent runs, or null for the machine's own network.</summary>
    public TestHost? Host { get; init; }

    public string Address => Host?.Address ?? "127.0.0.1";

    /// <summary>The port of the web page, or null if the page is off.</summary>
    public int? WebPort { get; init; }

    public string? WebUrl => WebPort is null ? null : $"http://{Address}:{WebPort}/";

    /// <summary>The address range, in CIDR notation, from which <c>pg_hba.conf</c> accepts TCP connections.</summary>
    public string AllowedClients { get; init; } = "127.0.0.1/32";

    public string BinDirectory { get; init; } = PostgresInstallation.BinDirectory;
    public string SuperuserPassword { get; init; } = "super secret: \"it's\" 100% ü\\";
    public string ReplicationPassword { get; init; } = "repl # secret";
    public string RestPassword { get; init; } = RestClient.Password;
    public string RewindPassword { get; init; } = "rewind:secret";
    public int TtlSeconds { get; init; } = 30;
    public int LoopWaitSeconds { get; init; } = 10;
    public int RetryTimeoutSeconds { get; init; } = 10;

    /// <summary>
    /// If set, the REST API uses TLS and requires a client certificate. If null, the API uses plain HTTP.
    /// </summary>
    public TestCertificates? Certificates { get; init; }

    /// <summary>Cluster-wide settings that are merged into <c>bootstrap.dcs</c>.</summary>
    public JsonObject DcsOverrides { get; init; } = [];

    /// <summary>Settings of this node that are merged into the whole document. A null value removes a key.</summary>
    public JsonObject LocalOverrides { get; init; } = [];

    /// <summary>Whether the agent is started with <c>CAP_NET_ADMIN</c> and <c>CAP_NET_RAW</c>.</summary>
    public bool HasNetworkCapabilities { get; init; }

    public const string Superuser = "postgres";

    /// <summary>A libpq connection string for the replication user, without the password.</summary>
    public string ReplicationConninfo => $"host={Address} port={PostgresPort} user=replicator";

    /// <summary>
    /// Returns the file's contents as YAML. Values are written as JSON, which is valid YAML and quotes every string.
    /// </summary>
    public string Render()
    {
        var document = BuildDocument();
        Merge(document, DcsSection);
        if (Certificates is { } certificates)
        {
            Merge(document, BuildTlsSettings(certificates));
        }

        if (WebPort is not null)
        {
            var web = new JsonObject { ["listen"] = $"{Address}:{WebPort}" };
            Merge(document, new JsonObject { ["haagent"] = new JsonObject { ["web"] = web } });
        }

        Merge(document, LocalOverrides);
        return string.Concat(document.Select(section => FormatSection(section.Key, section.Value)));
    }

    /// <summary>Returns a copy with one more local setting.</summary>
    /// <param name="path">The keys, separated by dots, such as <c>postgresql.parameters.archive_mode</c>.</param>
    public AgentConfiguration WithSetting(string path, JsonNode value)
    {
        var overrides = LocalOverrides.DeepClone().AsObject();
        var change = Enumerable
            .Reverse(path.Split('.'))
            .Aggregate(value, (inner, key) => new JsonObject { [key] = inner });
        Merge(overrides, change.AsObject());
        return this with { LocalOverrides = overrides };
    }

    /// <summary>Returns a copy with floating IP addresses on <c>eth0</c> of <see cref="Host"/>.</summary>
    public AgentConfiguration WithFloatingIp(params string[] addresses)
    {
        var overrides = LocalOverrides.DeepClone().AsObject();
        var list = new JsonArray([.. addresses.Select(address => JsonValue.Create(address))]);
        var section = new JsonObject { ["address"] = list, ["interface"] = "eth0" };
        Merge(overrides, new() { ["haagent"] = new JsonObject { ["floating_ip"] = section } });
        Merge(overrides, new() { ["postgresql"] = new JsonObject { ["listen"] = $"*:{PostgresPort}" } });
        return this with { LocalOverrides = overrides, AllowedClients = "all", HasNetworkCapabilities = true };
    }

    private JsonObject BuildDocument() =>
        new()
        {
            ["scope"] = Scope,
            ["namespace"] = "/service/",
            ["name"] = Name,
            ["restapi"] = new JsonObject
            {
                ["listen"] = $"{Address}:{RestPort}",
                ["connect_address"] = $"{Address}:{RestPort}",
                ["authentication"] = BuildCredentials(RestClient.Username, RestPassword),
            },
            ["bootstrap"] = new JsonObject
            {
                ["dcs"] = BuildDynamicSettings(),
                ["initdb"] = new JsonArray(new JsonObject { ["encoding"] = "UTF8" }, "data-checksums"),
            },
            ["postgresql"] = BuildPostgresqlSection(),
            ["tags"] = new JsonObject
            {
                ["nofailover"] = false,
                ["noloadbalance"] = false,
                ["clonefrom"] = false,
            },
        };

    private JsonObject BuildDynamicSettings()
    {
        var dcs = new JsonObject
        {
            ["ttl"] = TtlSeconds,
            ["loop_wait"] = LoopWaitSeconds,
            ["retry_timeout"] = RetryTimeoutSeconds,
            ["maximum_lag_on_failover"] = 1048576,
            ["synchronous_mode"] = false, // Override it with null to test the default of a new cluster.
            ["postgresql"] = new JsonObject
            {
                ["use_pg_rewind"] = true,
                ["use_slots"] = true,
                ["parameters"] = new JsonObject { ["max_connections"] = 100, ["wal_log_hints"] = "on" },
            },
        };
        Merge(dcs, DcsOverrides);
        return dcs;
    }

    private JsonObject BuildPostgresqlSection() =>
        new()
        {
            ["listen"] = $"{Address}:{PostgresPort}",
            ["connect_address"] = $"{Address}:{PostgresPort}",
            ["data_dir"] = DataDirectory,
            ["bin_dir"] = BinDirectory,
            ["pgpass"] = Path.Combine(RunDirectory, "pgpass"),
            ["authentication"] = new JsonObject
            {
                ["superuser"] = BuildCredentials(Superuser, SuperuserPassword),
                ["replication"] = BuildCredentials("replicator", ReplicationPassword),
                ["rewind"] = BuildCredentials("rewind_user", RewindPassword),
            },
            ["parameters"] = new JsonObject { ["unix_socket_directories"] = RunDirectory },
            ["pg_hba"] = new JsonArray(
                "local all all trust",
                $"host replication replicator {AllowedClients} scram-sha-256",
                $"host all all {AllowedClients} scram-sha-256"
            ),
        };

    private static JsonObject BuildTlsSettings(TestCertificates files) =>
        new()
        {
            ["restapi"] = new JsonObject
            {
                ["certfile"] = files.ServerCertificate,
                ["keyfile"] = files.ServerKey,
                ["cafile"] = files.CaCertificate,
                ["verify_client"] = "required",
            },
            ["ctl"] = new JsonObject { ["certfile"] = files.ClientCertificate, ["keyfile"] = files.ClientKey },
        };

    private static JsonObject BuildCredentials(string name, string password) =>
        new() { ["username"] = name, ["password"] = password };

    /// <summary>Formats a top-level section in YAML block style, with one line for each key.</summary>
    private static string FormatSection(string key, JsonNode? value) =>
        value is JsonObject map
            ? string.Create(CultureInfo.InvariantCulture, $"{key}:\n{string.Concat(map.Select(FormatEntry))}")
            : $"{key}: {FormatValue(value)}\n";

    private static string FormatEntry(KeyValuePair<string, JsonNode?> entry) =>
        $"  {entry.Key}: {FormatValue(entry.Value)}\n";

    private static string FormatValue(JsonNode? value) => value?.ToJsonString() ?? "null";

    private static void Merge(JsonObject target, JsonObject change)
    {
        foreach (var (key, value) in change)
        {
            if (value is null)
            {
                target.Remove(key);
            }
            else if (value is JsonObject inner && target[key] is JsonObject existing)
            {
                Merge(existing, inner);
            }
            else
            {
                target[key] = value.DeepClone();
            }
        }
    }
}
