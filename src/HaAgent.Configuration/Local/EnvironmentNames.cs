using System.Collections.Frozen;

namespace HaAgent.Configuration.Local;

/// <summary>The type to which the text of an environment variable is converted.</summary>
internal enum VariableType
{
    Text,
    Integer,
    Real,
    Bool,
    List,
    Map,
    LogFormat,
}

/// <summary>The setting that an environment variable sets.</summary>
/// <param name="Path">A dotted path, such as <c>restapi.authentication.password</c>.</param>
internal sealed record VariableTarget(string Path, VariableType Type);

/// <summary>
/// The names of the supported environment variables, without the <c>PATRONI_</c> or <c>HAAGENT_</c> prefix.
/// </summary>
internal static class EnvironmentNames
{
    /// <summary>The variable that contains the whole configuration as inline YAML.</summary>
    public const string WholeConfiguration = "CONFIGURATION";

    /// <summary>
    /// Maps variable names to their settings. For variables that are recognized by their suffix, see
    /// <see cref="Generic"/>.
    /// </summary>
    public static readonly FrozenDictionary<string, VariableTarget> Fixed = BuildFixedNames().ToFrozenDictionary();

    /// <summary>Maps deprecated names to current ones. The current name takes precedence if both are set.</summary>
    public static readonly FrozenDictionary<string, string> Legacy = new Dictionary<string, string>
    {
        ["LOGLEVEL"] = "LOG_LEVEL",
        ["LOGFORMAT"] = "LOG_FORMAT",
        ["LOG_DATEFMT"] = "LOG_DATEFORMAT",
        ["POSTGRESQL_BIN_IS_READY"] = "POSTGRESQL_BIN_PG_ISREADY",
        ["RETRIABLE_HTTP_CODES"] = "KUBERNETES_RETRIABLE_HTTP_CODES",
    }.ToFrozenDictionary();

    /// <summary>
    /// The suffixes that are accepted after a section name, such as <c>HOSTS</c> in <c>PATRONI_ETCD3_HOSTS</c>, and
    /// their types. <see cref="FindGenericType"/> adds special cases for the Citus, Consul and etcd sections.
    /// </summary>
    public static readonly FrozenDictionary<string, VariableType> Generic = new (VariableType Type, string Suffixes)[]
    {
        (
            VariableType.Text,
            "HOST PROTOCOL SRV SRV_SUFFIX URL PROXY CACERT CERT KEY KEY_PASSWORD TOKEN DC CONSISTENCY SCHEME"
        ),
        (
            VariableType.Text,
            "SERVICE_CHECK_INTERVAL SERVICE_CHECK_TLS_SERVER_NAME NAMESPACE CONTEXT SCOPE_LABEL ROLE_LABEL"
        ),
        (
            VariableType.Text,
            "LEADER_LABEL_VALUE FOLLOWER_LABEL_VALUE STANDBY_LEADER_LABEL_VALUE TMP_ROLE_LABEL POD_IP DATABASE"
        ),
        (VariableType.Integer, "PORT"),
        (VariableType.List, "HOSTS PORTS CHECKS SERVICE_TAGS RETRIABLE_HTTP_CODES"),
        (VariableType.Map, "LABELS BOOTSTRAP_LABELS SET_ACLS AUTH_DATA"),
        (VariableType.Bool, "USE_PROXIES REGISTER_SERVICE USE_ENDPOINTS BYPASS_API_SERVICE VERIFY USE_SSL"),
    }
        .SelectMany(group => group.Suffixes.Split(' ').Select(suffix => (suffix, group.Type)))
        .ToFrozenDictionary(entry => entry.suffix, entry => entry.Type);

    /// <summary>Returns the type of the variable <c>SECTION_SUFFIX</c>, or null if it is not supported.</summary>
    public static VariableType? FindGenericType(string section, string suffix) =>
        (section, suffix) switch
        {
            ("CITUS", "GROUP") => VariableType.Integer,
            ("CITUS", "DATABASE") => VariableType.Text,
            ("CITUS", _) => null,
            ("ETCD" or "ETCD3", "USERNAME" or "PASSWORD" or "PASSWORD_FILE" or "PASSWORD_CREDENTIAL") =>
                VariableType.Text,
            ("CONSUL", "TOKEN_FILE" or "TOKEN_CREDENTIAL") => VariableType.Text,
            _ => Generic.TryGetValue(suffix, out var type) ? type : null,
        };

    private static Dictionary<string, VariableTarget> BuildFixedNames()
    {
        var names = new Dictionary<string, VariableTarget>();

        Add(names, "", "", VariableType.Text, "NAME NAMESPACE SCOPE THREAD_POOL_SIZE THREAD_STACK_SIZE");
        AddLogVariables(names);
        AddRestApiAndCtlVariables(names);
        AddPostgresVariables(names);
        AddRaftVariables(names);
        return names;
    }

    private static void AddLogVariables(Dictionary<string, VariableTarget> names)
    {
        Add(names, "LOG_", "log.", VariableType.Text, "TYPE LEVEL TRACEBACK_LEVEL DATEFORMAT DIR");
        Add(names, "LOG_", "log.", VariableType.LogFormat, "FORMAT");
        Add(names, "LOG_", "log.", VariableType.Map, "STATIC_FIELDS LOGGERS");
        Add(names, "LOG_", "log.", VariableType.Integer, "MAX_QUEUE_SIZE FILE_SIZE FILE_NUM MODE");
        Add(names, "LOG_", "log.", VariableType.Bool, "DEDUPLICATE_HEARTBEAT_LOGS");
    }

    private static void AddRestApiAndCtlVariables(Dictionary<string, VariableTarget> names)
    {
        Add(names, "RESTAPI_", "restapi.", VariableType.Text, "LISTEN CONNECT_ADDRESS SERVER_TOKENS");
        Add(names, "RESTAPI_", "restapi.", VariableType.Text, "CERTFILE KEYFILE KEYFILE_PASSWORD");
        Add(names, "RESTAPI_", "restapi.", VariableType.Text, "CAFILE CIPHERS VERIFY_CLIENT");
        Add(names, "RESTAPI_", "restapi.", VariableType.Map, "HTTP_EXTRA_HEADERS HTTPS_EXTRA_HEADERS");
        Add(names, "RESTAPI_", "restapi.", VariableType.List, "ALLOWLIST");
        Add(names, "RESTAPI_", "restapi.", VariableType.Bool, "ALLOWLIST_INCLUDE_MEMBERS");
        Add(names, "RESTAPI_", "restapi.", VariableType.Integer, "REQUEST_QUEUE_SIZE THREAD_POOL_SIZE");
        Add(names, "RESTAPI_", "restapi.authentication.", VariableType.Text, "USERNAME PASSWORD");
        Add(names, "CTL_", "ctl.", VariableType.Bool, "INSECURE");
        Add(names, "CTL_", "ctl.", VariableType.Text, "CACERT CERTFILE KEYFILE KEYFILE_PASSWORD");
        Add(names, "CTL_", "ctl.authentication.", VariableType.Text, "USERNAME PASSWORD");
        foreach (var section in new[] { "restapi", "ctl" })
        {
            var prefix = section.ToUpperInvariant() + "_";
            Add(names, prefix, section + ".", VariableType.Text, "KEYFILE_PASSWORD_FILE KEYFILE_PASSWORD_CREDENTIAL");
            Add(names, prefix, section + ".authentication.", VariableType.Text, "PASSWORD_FILE PASSWORD_CREDENTIAL");
        }
    }

    private static void AddPostgresVariables(Dictionary<string, VariableTarget> names)
    {
        Add(names, "POSTGRESQL_", "postgresql.", VariableType.Text, "LISTEN CONNECT_ADDRESS PROXY_ADDRESS");
        Add(names, "POSTGRESQL_", "postgresql.", VariableType.Text, "CONFIG_DIR DATA_DIR PGPASS BIN_DIR");
        Add(
            names,
            "POSTGRESQL_BIN_",
            "postgresql.bin_name.",
            VariableType.Text,
            "PG_CTL INITDB PG_CONTROLDATA PG_BASEBACKUP POSTGRES PG_ISREADY PG_REWIND"
        );
        var userKeys = string.Join(' ', PostgresAuthenticationKeys.Keys).ToUpperInvariant();
        foreach (var user in PostgresAuthenticationKeys.Users)
        {
            var prefix = user.ToUpperInvariant() + "_";
            Add(names, prefix, $"postgresql.authentication.{user}.", VariableType.Text, userKeys);
        }
    }

    private static void AddRaftVariables(Dictionary<string, VariableTarget> names)
    {
        Add(names, "RAFT_", "raft.", VariableType.Text, "DATA_DIR SELF_ADDR BIND_ADDR PASSWORD");
        Add(names, "RAFT_", "raft.", VariableType.List, "PARTNER_ADDRS");
        Add(names, "RAFT_", "raft.", VariableType.Real, "MIN_TIMEOUT MAX_TIMEOUT CONNECTION_TIMEOUT");
        Add(names, "RAFT_", "raft.", VariableType.Real, "APPEND_ENTRIES_PERIOD CONNECTION_RETRY_TIME");
        Add(names, "RAFT_", "raft.", VariableType.Real, "LEADER_FALLBACK_TIMEOUT");
    }

    /// <summary>Adds one variable for each of the space-separated <paramref name="suffixes"/>.</summary>
    private static void Add(
        Dictionary<string, VariableTarget> names,
        string namePrefix,
        string pathPrefix,
        VariableType type,
        string suffixes
    )
    {
        foreach (var suffix in suffixes.Split(' '))
        {
            names[namePrefix + suffix] = new VariableTarget(pathPrefix + suffix.ToLowerInvariant(), type);
        }
    }
}
