using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Rules;

/// <summary>Checks the type and the size of each local setting.</summary>
/// <remarks>
/// The readers treat a value of the wrong type as absent, because most of them also read the dynamic configuration.
/// Without this check, a list in place of <c>postgresql.parameters</c> would drop all parameters. Null and an empty
/// string always count as absent.
/// </remarks>
internal sealed class SettingTypes(JsonObject root)
{
    private const int MaxNameLength = 255;
    private const int MaxTextLength = 64 * 1024;

    private static readonly string[] RoleSuffixes = ["", "_primary", "_replica", "_standby_leader"];

    private readonly List<ConfigurationException> _errors = [];

    /// <summary>Checks the sections that both the agent and <c>haagentctl</c> use.</summary>
    public static List<ConfigurationException> CheckClient(JsonObject root)
    {
        var check = new SettingTypes(root);
        check.Name("scope");
        check.Name("namespace");
        check.Etcd("etcd");
        check.Etcd("etcd3");
        check.Ctl();
        check.Section("restapi").Texts("certfile", "cafile");
        return check._errors;
    }

    /// <summary>
    /// Checks the sections that only the agent uses. The content of <c>bootstrap.dcs</c> is checked separately, as a
    /// dynamic configuration.
    /// </summary>
    public static List<ConfigurationException> CheckAgent(JsonObject root)
    {
        var check = new SettingTypes(root);
        check.Identity();
        check.Postgresql();
        check.Bootstrap();
        check.Log();
        check.Tags();
        check.Section("haagent").Texts("run_dir");
        var watchdog = check.Section("watchdog");
        watchdog.Texts("mode", "device");
        watchdog.Integer("safety_margin", min: -1, max: 86_400);
        var restapi = check.Section("restapi", isChecked: true);
        restapi.Texts("listen", "connect_address", "keyfile", "keyfile_password");
        restapi.Integer("request_queue_size", 0, int.MaxValue);
        restapi.Integer("thread_pool_size", 0, int.MaxValue);
        _ = (restapi.Map("http_extra_headers"), restapi.Map("https_extra_headers"));
        return check._errors;
    }

    private static bool IsAbsent(JsonNode? node) => node is null || ValueParsers.Text(node) == "";

    private Scope Top => new(root, "", _errors);

    /// <summary>Returns the checker for a top-level section.</summary>
    /// <param name="isChecked">Whether <see cref="CheckClient"/> has already checked that the section is a map.</param>
    private Scope Section(string name, bool isChecked = false) =>
        isChecked ? new Scope(root[name] as JsonObject, name + ".", _errors) : Top.Map(name);

    private void Name(string key)
    {
        Top.Texts(key);
        if (ValueParsers.Text(root[key]) is { } name && (name.Length > MaxNameLength || name.Any(char.IsControl)))
        {
            Top.Fail(key, "must be one line of at most 255 characters.");
        }
    }

    private void Identity()
    {
        Name("name");
        Top.Integer("thread_pool_size", 0, int.MaxValue);
        if (ValueParsers.Text(root["name"])?.Contains('/', StringComparison.Ordinal) == true)
        {
            Top.Fail("name", "must not contain a slash, because it is the last part of a DCS key.");
        }

        if (ValueParsers.Text(root["scope"]) is { Length: > 0 } scope && scope.All(c => c == '/'))
        {
            Top.Fail("scope", "must be the name of the cluster, not only slashes.");
        }
    }

    private void Etcd(string name)
    {
        var etcd = Section(name);
        etcd.Texts("host", "url", "proxy", "srv", "srv_suffix", "discovery_srv", "srv_domain");
        etcd.Texts("protocol", "cacert", "cert", "key", "username", "password");
        etcd.Lists("hosts");
        etcd.Integer("port", min: 1, max: 65535);
        etcd.Booleans("use_proxies");
    }

    private void Ctl()
    {
        var ctl = Section("ctl");
        ctl.Texts("cacert", "certfile", "keyfile", "keyfile_password", "auth");
        ctl.Booleans("insecure");
        ctl.Map("authentication").Texts("username", "password");
    }

    private void Postgresql()
    {
        var section = Section("postgresql");
        section.Texts("listen", "connect_address", "proxy_address", "data_dir", "config_dir", "config_base_name");
        section.Texts("bin_dir", "database", "pgpass", "krbsrvname", "custom_conf");
        section.Booleans("use_unix_socket", "use_unix_socket_repl", "use_pg_rewind");
        section.Booleans("remove_data_directory_on_rewind_failure", "remove_data_directory_on_diverged_timelines");
        section.Integer("pg_ctl_timeout", min: 0, max: 999_999, unit: "s");
        section.Lists("create_replica_methods", "create_replica_method");
        section.Parameters("recovery_conf");
        _ = section.Map("callbacks");
        var programs = section.Map("bin_name");
        programs.Texts(programs.Keys);
        foreach (var role in RoleSuffixes)
        {
            section.Parameters("parameters" + role);
            section.Lists("pg_hba" + role, "pg_ident" + role);
        }

        var authentication = section.Map("authentication");
        foreach (var user in Credentials.Users)
        {
            authentication.Map(user).Texts(Credentials.Keys);
        }

        var methods = ValueParsers.List(section["create_replica_methods"] ?? section["create_replica_method"]);
        foreach (var method in methods.Where(method => method != ReplicaMethod.BaseBackup.Name))
        {
            section.Method(method).Texts("command");
        }
    }

    private void Bootstrap()
    {
        var section = Section("bootstrap");
        _ = section.Map("dcs");
        section.Texts("method", "post_bootstrap", "post_init");
        section.Lists("pg_hba");
        if (ValueParsers.Text(section["method"]) is { Length: > 0 } name and not "initdb")
        {
            var method = section.Method(name);
            method.Texts("command");
            method.Parameters("recovery_conf");
        }
    }

    private void Log()
    {
        var log = Section("log");
        log.Texts("type", "level", "traceback_level", "dateformat", "dir");
        log.Integer("max_queue_size", 0, int.MaxValue);
        log.Integer("file_num", 0, int.MaxValue);
        log.Integer("file_size", 0, long.MaxValue);
        log.Booleans("deduplicate_heartbeat_logs");
        _ = (log.Map("static_fields"), log.Map("loggers"));
        if (!IsAbsent(log["mode"]) && ValueParsers.Integer(log["mode"]) is not (>= 0 and <= 0b111_111_111))
        {
            log.Fail("mode", "must be permissions in octal with a leading zero, such as 0640.");
        }
    }

    private void Tags()
    {
        var tags = Section("tags");
        tags.Booleans("nofailover", "nosync", "noloadbalance", "clonefrom", "nostream");
        tags.Integer("failover_priority", int.MinValue, int.MaxValue);
        tags.Integer("sync_priority", int.MinValue, int.MaxValue);
        if (Truthy.Is(tags["replicatefrom"]))
        {
            tags.Texts("replicatefrom");
        }

        if (root["tags"] is JsonObject all && JsonText.Compact(all).Length > MaxTextLength)
        {
            Top.Fail("tags", "must be smaller than 64 kB, because they are published in the member key.");
        }
    }

    /// <summary>Checks the keys of one map. If the map is absent or has another type, all checks pass.</summary>
    private readonly struct Scope(JsonObject? map, string prefix, List<ConfigurationException> errors)
    {
        private const string MapRemedy = "must be a map: lines of the form \"name: value\", without a leading dash.";

        public string[] Keys => [.. (map ?? []).Select(pair => pair.Key)];

        public JsonNode? this[string key] => map?[key];

        public void Fail(string key, string remedy) =>
            errors.Add(new ConfigurationException(PathOf(key), SettingTree.Show(PathOf(key), this[key]!), remedy));

        /// <summary>
        /// Checks that the value is a map, and returns its checker. As in Patroni, <c>[]</c>, <c>false</c> and <c>0</c>
        /// count as an empty map.
        /// </summary>
        public Scope Map(string key)
        {
            if (this[key] is not JsonObject && Truthy.Is(this[key]))
            {
                Fail(key, MapRemedy);
            }

            return new(this[key] as JsonObject, PathOf(key) + ".", errors);
        }

        /// <summary>
        /// Like <see cref="Map"/>, for the section of a custom method. An invalid value is not printed, because it may
        /// contain a secret.
        /// </summary>
        public Scope Method(string key)
        {
            if (this[key] is { } node and not JsonObject && Truthy.Is(node))
            {
                errors.Add(
                    new ConfigurationException(
                        PathOf(key),
                        SettingTree.TypeOf(node),
                        "must be a map with the key command."
                    )
                );
            }

            return new(this[key] as JsonObject, PathOf(key) + ".", errors);
        }

        public void Parameters(string key)
        {
            var parameters = Map(key);
            parameters.Lists(parameters.Keys);
        }

        public void Texts(params ReadOnlySpan<string> keys)
        {
            foreach (var key in keys)
            {
                if (this[key] is JsonObject or JsonArray)
                {
                    Fail(key, "must be a single value. If it begins with a bracket or a brace, put it in quotes.");
                }
                else if (ValueParsers.Text(this[key]) is { Length: > MaxTextLength })
                {
                    Fail(key, "must be shorter than 64 kB.");
                }
            }
        }

        /// <summary>Checks that each value is a scalar or a list of scalars.</summary>
        public void Lists(params ReadOnlySpan<string> keys)
        {
            foreach (var key in keys)
            {
                var items = this[key] as JsonArray ?? (IEnumerable<JsonNode?>)[this[key]];
                if (items.Any(item => item is not JsonValue && Truthy.Is(item)))
                {
                    Fail(key, "must be a value or a list of values. Put a value that contains \": \" in quotes.");
                }
            }
        }

        public void Booleans(params ReadOnlySpan<string> keys)
        {
            foreach (var key in keys)
            {
                if (!IsAbsent(this[key]) && ValueParsers.Bool(this[key]) is null)
                {
                    Fail(key, "must be true or false.");
                }
            }
        }

        public void Integer(string key, long min, long max, string? unit = null)
        {
            var value = ValueParsers.Integer(this[key], unit);
            if (!IsAbsent(this[key]) && !(value >= min && value <= max))
            {
                Fail(key, FormattableString.Invariant($"must be an integer from {min} to {max}."));
            }
        }

        private string PathOf(string key) => prefix + ConfigurationException.Printable(key);
    }
}
