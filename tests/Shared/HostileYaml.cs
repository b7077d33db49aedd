using System.Text.Json.Nodes;
using CsCheck;

namespace HaAgent;

/// <summary>
/// Generates local configurations for fuzz tests. They are valid except for a few malformed or extreme ("hostile")
/// settings.
/// </summary>
internal static class HostileYaml
{
    /// <summary>The value that is used for every secret. No error message may contain it.</summary>
    public const string Secret = "hunter2";

    private static readonly string[] Scalars =
    [
        "null",
        "''",
        "' '",
        "true",
        "off",
        "0",
        "-1",
        "1",
        "0640",
        "65536",
        "2147483648",
        "-9223372036854775808",
        "99999999999999999999999999",
        "1.0e+308",
        "1.0e+999",
        ".nan",
        "-.inf",
        "0x",
        "1:59:59",
        "9999-12-31",
        "'60s'",
        "'1e400'",
        "'0xffffffffffffffff'",
        "x",
        "https",
        "require",
        "required",
        "json",
        "initdb",
        "/",
        "'..'",
        "'~/'",
        "/dev/zero",
        "/proc/self/mem",
        "\"a\\0b\"",
        "\"a\\nb\"",
        "\"\\ud800\"",
        "\"\\U0001F418\"",
        "\"\\uffff\"",
        "\"'\"",
        "'%('",
        "'%(x)999s'",
        "'#FIXME'",
        "'a.b'",
        "'\\'",
        "!!binary ////",
        "!!int x",
        "*x",
        new string('x', 300),
        new string('9', 400),
        "/" + new string('y', 5000),
    ];

    /// <summary>Addresses that can be checked without DNS, so that the tests do not depend on a name server.</summary>
    private static readonly string[] Addresses =
    [
        "null",
        "''",
        "':'",
        "','",
        "'[]'",
        "'[::1'",
        "'::1'",
        "'127.0.0.1:0'",
        "'127.0.0.1:65536'",
        "'127.0.0.1:-1'",
        "'127.0.0.1:1,'",
        "'[::1%a b]:1'",
        "'[fe80::1%99999999999]:1'",
        "'*,::1:1'",
        "'*:1'",
        "'256.1.1.1:x'",
        "0",
        "'http://'",
        "'http://[:x'",
        "'https://127.0.0.1:99999'",
        "'http:\\\\127.0.0.1'",
        "'https://127.0.0.1:1'",
        $"'ftp://u:{Secret}@127.0.0.1:x'",
        $"'http://u:{Secret}%zz@127.0.0.1:1/%'",
        "\"127.0.0.1\\0:1\"",
        $"'{new string('h', 300)}:1'",
    ];

    private static readonly string[] AddressKeys =
    [
        "listen",
        "connect_address",
        "proxy_address",
        "host",
        "hosts",
        "url",
        "proxy",
        "allowlist",
    ];

    private static readonly string[] ClientSettings =
    [
        "scope",
        "namespace",
        "citus",
        .. ListSettingPaths(
            "etcd3",
            "host hosts port url proxy srv srv_suffix protocol cacert cert key username password"
        ),
        .. ListSettingPaths("etcd3", "password_file password_credential use_proxies hots"),
        .. ListSettingPaths("ctl", "insecure cacert certfile keyfile keyfile_password keyfile_password_file auth"),
        .. ListSettingPaths("ctl.authentication", "username password password_file"),
        .. ListSettingPaths("restapi", "listen certfile cafile auth"),
        .. ListSettingPaths("restapi.authentication", "username password password_credential"),
    ];

    private static readonly string[] AgentSettings =
    [
        .. ClientSettings,
        "name",
        "thread_pool_size",
        "etcd",
        "zookeeper.exhibitor",
        .. ListSettingPaths(
            "restapi",
            "connect_address keyfile ciphers verify_client allowlist allowlist_include_members"
        ),
        .. ListSettingPaths("restapi", "http_extra_headers.X-A request_queue_size server_tokens"),
        .. ListSettingPaths("log", "type level format dateformat dir mode file_size file_num max_queue_size loggers.a"),
        .. ListSettingPaths(
            "postgresql",
            "listen connect_address proxy_address data_dir config_dir pgpass database custom_conf"
        ),
        .. ListSettingPaths(
            "postgresql",
            "config_base_name bin_name.postgres pg_hba pg_ident_replica pg_ctl_timeout basebackup"
        ),
        .. ListSettingPaths(
            "postgresql",
            "use_pg_rewind create_replica_methods x.command callbacks.on_start pre_promote rewind"
        ),
        .. ListSettingPaths("postgresql", "recovery_conf.restore_command parameters_primary.port superuser pg_rewind"),
        .. ListSettingPaths("postgresql.parameters", "work_mem unix_socket_directories log_directory hba_file ssl"),
        .. ListSettingPaths(
            "postgresql.authentication.superuser",
            "username password sslpassword_file sslmode sslrootcert"
        ),
        .. ListSettingPaths("bootstrap", "method x.command initdb pg_hba post_init users"),
        .. ListSettingPaths("watchdog", "mode device safety_margin"),
        .. ListSettingPaths("tags", "nofailover failover_priority replicatefrom own"),
        .. ListSettingPaths("haagent", "guard script_timeout client_addresses client_database client_authentication"),
        .. ListSettingPaths("haagent.floating_ip", "address interface"),
        .. ListSettingPaths("haagent.diverged_wal", "dir max_size max_age required"),
    ];

    /// <summary>YAML text for any scalar that is not an address.</summary>
    public static Gen<string> Scalar { get; } = Gen.OneOf(Scalars);

    public static Gen<string> Address { get; } = Gen.OneOf(Addresses);

    public static Gen<(string Path, string Yaml)[]> ClientChanges { get; } = Changes(ClientSettings);

    public static Gen<(string Path, string Yaml)[]> AgentChanges { get; } = Changes(AgentSettings);

    public static bool IsAddress(string name) =>
        AddressKeys.Any(key => name.EndsWith(key, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Applies the changes to <paramref name="valid"/>, which is modified, and returns the result as YAML.
    /// </summary>
    public static string Render(JsonObject valid, (string Path, string Yaml)[] changes)
    {
        for (var i = 0; i < changes.Length; i++)
        {
            var keys = changes[i].Path.Split('.');
            var section = valid;
            foreach (var key in keys[..^1])
            {
                section = section[key] as JsonObject ?? (JsonObject)(section[key] = new JsonObject());
            }

            section[keys[^1]] = $"change{i}";
        }

        var text = valid.ToJsonString().Replace("\":", "\": ", StringComparison.Ordinal);
        for (var i = 0; i < changes.Length; i++)
        {
            text = text.Replace($"\"change{i}\"", changes[i].Yaml, StringComparison.Ordinal);
        }

        return text;
    }

    private static IEnumerable<string> ListSettingPaths(string section, string keys) =>
        keys.Split(' ').Select(key => $"{section}.{key}").Prepend(section);

    private static Gen<(string Path, string Yaml)[]> Changes(string[] settings) =>
        Gen.OneOf(settings).SelectMany(path => Value(path).Select(yaml => (path, yaml))).Array[1, 3];

    private static Gen<string> Value(string path)
    {
        var scalar = IsAddress(path) ? Address : Scalar;
        if (path.EndsWith("password", StringComparison.Ordinal) || path.EndsWith("auth", StringComparison.Ordinal))
        {
            scalar = Gen.OneOf(Secret, $"a:{Secret}", $"\"{Secret}\\0\"", $"!{Secret} ", $"*{Secret} ");
        }

        return Gen.Frequency(
            (12, scalar),
            (2, scalar.Select(item => $"[{item}]")),
            (1, scalar.Select(item => $"[{{a: {item}}}, [], null]")),
            (1, scalar.Select(item => $"{{a: {item}}}")),
            (1, Gen.OneOf("{}", "[]", $"[{{password: {Secret}}}]", $"{{password:{Secret}}}")),
            (1, Gen.Int[50, 70].Select(depth => new string('[', depth) + new string(']', depth)))
        );
    }
}
