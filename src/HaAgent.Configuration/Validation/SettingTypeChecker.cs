using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Validation;

/// <summary>Checks the type and the size of each local setting.</summary>
/// <remarks>
/// The code that reads the settings does not reject a value of the wrong type, but treats it as absent. (Most of that
/// code is shared with the dynamic configuration.) Without this check, a list given for <c>postgresql.parameters</c>
/// would drop all parameters without an error. Null and an empty string always count as absent.
/// </remarks>
internal sealed class SettingTypeChecker(JsonObject root)
{
    private const int MaxNameLength = 255;
    private const int MaxTextLength = 64 * 1024;

    private static readonly string[] RoleSuffixes = ["", "_primary", "_replica", "_standby_leader"];

    private readonly List<ConfigurationException> _errors = [];

    /// <summary>Checks the sections that both the agent and <c>haagentctl</c> use.</summary>
    public static List<ConfigurationException> CheckClient(JsonObject root)
    {
        var checker = new SettingTypeChecker(root);
        checker.CheckName("scope");
        checker.CheckName("namespace");
        checker.CheckConsul();
        checker.CheckEtcd("etcd");
        checker.CheckEtcd("etcd3");
        checker.CheckCtl();
        checker.CheckSection("restapi").CheckScalars("certfile", "cafile");
        return checker._errors;
    }

    /// <summary>
    /// Checks the sections that only the agent uses. The content of <c>bootstrap.dcs</c> is checked separately, as a
    /// dynamic configuration.
    /// </summary>
    public static List<ConfigurationException> CheckAgent(JsonObject root)
    {
        var checker = new SettingTypeChecker(root);
        checker.CheckGlobalSettings();
        checker.CheckPostgresql();
        checker.CheckBootstrap();
        checker.CheckLog();
        checker.CheckTags();
        checker.CheckSection("haagent").CheckScalars("run_dir");
        var watchdog = checker.CheckSection("watchdog");
        watchdog.CheckScalars("mode", "device");
        watchdog.CheckInteger("safety_margin", min: -1, max: 86_400);
        var restapi = checker.CheckSection("restapi", isAlreadyChecked: true);
        restapi.CheckScalars("listen", "connect_address", "keyfile", "keyfile_password");
        restapi.CheckInteger("request_queue_size", 0, int.MaxValue);
        restapi.CheckInteger("thread_pool_size", 0, int.MaxValue);
        _ = (restapi.CheckMap("http_extra_headers"), restapi.CheckMap("https_extra_headers"));
        return checker._errors;
    }

    private static bool IsAbsent(JsonNode? node) => node is null || ValueParsers.GetText(node) == "";

    private SectionChecker RootChecker => new(root, "", _errors);

    /// <summary>
    /// Returns the checker for a top-level section, and records an error if the section is not a map.
    /// </summary>
    /// <param name="isAlreadyChecked">
    /// True to skip that check, because <see cref="CheckClient"/> has already made it.
    /// </param>
    private SectionChecker CheckSection(string name, bool isAlreadyChecked = false) =>
        isAlreadyChecked
            ? new SectionChecker(root[name] as JsonObject, name + ".", _errors)
            : RootChecker.CheckMap(name);

    private void CheckName(string key)
    {
        RootChecker.CheckScalars(key);
        if (ValueParsers.GetText(root[key]) is { } name && (name.Length > MaxNameLength || name.Any(char.IsControl)))
        {
            RootChecker.AddError(key, "must be one line of at most 255 characters.");
        }
    }

    private void CheckGlobalSettings()
    {
        CheckName("name");
        RootChecker.CheckInteger("thread_pool_size", 0, int.MaxValue);
        if (ValueParsers.GetText(root["name"])?.Contains('/', StringComparison.Ordinal) == true)
        {
            RootChecker.AddError("name", "must not contain a slash, because it is the last part of a DCS key.");
        }

        if (ValueParsers.GetText(root["scope"]) is { Length: > 0 } scope && scope.All(c => c == '/'))
        {
            RootChecker.AddError("scope", "must be the name of the cluster, not only slashes.");
        }
    }

    private void CheckConsul()
    {
        var consul = CheckSection(DcsSections.Consul);
        consul.CheckScalars("host", "url", "scheme", "cacert", "cert", "key", "token", "dc", "consistency");
        consul.CheckScalars("service_check_interval", "service_check_tls_server_name");
        consul.CheckScalarsOrLists("checks", "service_tags");
        consul.CheckInteger("port", min: 1, max: 65535);
        consul.CheckBooleans("verify", "register_service");
    }

    private void CheckEtcd(string name)
    {
        var etcd = CheckSection(name);
        etcd.CheckScalars("host", "url", "proxy", "srv", "srv_suffix", "discovery_srv", "srv_domain");
        etcd.CheckScalars("protocol", "cacert", "cert", "key", "username", "password");
        etcd.CheckScalarsOrLists("hosts");
        etcd.CheckInteger("port", min: 1, max: 65535);
        etcd.CheckBooleans("use_proxies");
    }

    private void CheckCtl()
    {
        var ctl = CheckSection("ctl");
        ctl.CheckScalars("cacert", "certfile", "keyfile", "keyfile_password", "auth");
        ctl.CheckBooleans("insecure");
        ctl.CheckMap("authentication").CheckScalars("username", "password");
    }

    private void CheckPostgresql()
    {
        var section = CheckSection("postgresql");
        section.CheckScalars(
            "listen",
            "connect_address",
            "proxy_address",
            "data_dir",
            "config_dir",
            "config_base_name"
        );
        section.CheckScalars("bin_dir", "database", "pgpass", "krbsrvname", "custom_conf");
        section.CheckBooleans("use_unix_socket", "use_unix_socket_repl", "use_pg_rewind");
        section.CheckBooleans("remove_data_directory_on_rewind_failure", "remove_data_directory_on_diverged_timelines");
        section.CheckInteger("pg_ctl_timeout", min: 0, max: 999_999, unit: "s");
        section.CheckScalarsOrLists("create_replica_methods", "create_replica_method");
        section.CheckParameters("recovery_conf");
        _ = section.CheckMap("callbacks");
        var executables = section.CheckMap("bin_name");
        executables.CheckScalars(executables.Keys);
        foreach (var role in RoleSuffixes)
        {
            section.CheckParameters("parameters" + role);
            section.CheckScalarsOrLists("pg_hba" + role, "pg_ident" + role);
        }

        var authentication = section.CheckMap("authentication");
        foreach (var user in PostgresAuthenticationKeys.Users)
        {
            authentication.CheckMap(user).CheckScalars(PostgresAuthenticationKeys.Keys);
        }

        var methods = ValueParsers.ParseList(section["create_replica_methods"] ?? section["create_replica_method"]);
        foreach (var method in methods.Where(method => method != ReplicaMethod.BaseBackup.Name))
        {
            section.CheckMethodSection(method).CheckScalars("command");
        }
    }

    private void CheckBootstrap()
    {
        var section = CheckSection("bootstrap");
        _ = section.CheckMap("dcs");
        section.CheckScalars("method", "post_bootstrap", "post_init");
        section.CheckScalarsOrLists("pg_hba");
        if (ValueParsers.GetText(section["method"]) is { Length: > 0 } name and not "initdb")
        {
            var method = section.CheckMethodSection(name);
            method.CheckScalars("command");
            method.CheckParameters("recovery_conf");
        }
    }

    private void CheckLog()
    {
        var log = CheckSection("log");
        log.CheckScalars("type", "level", "traceback_level", "dateformat", "dir");
        log.CheckInteger("max_queue_size", 0, int.MaxValue);
        log.CheckInteger("file_num", 0, int.MaxValue);
        log.CheckInteger("file_size", 0, long.MaxValue);
        log.CheckBooleans("deduplicate_heartbeat_logs");
        _ = (log.CheckMap("static_fields"), log.CheckMap("loggers"));
        if (!IsAbsent(log["mode"]) && ValueParsers.ParseInteger(log["mode"]) is not (>= 0 and <= 0b111_111_111))
        {
            log.AddError("mode", "must be permissions in octal with a leading zero, such as 0640.");
        }
    }

    private void CheckTags()
    {
        var tags = CheckSection("tags");
        tags.CheckBooleans("nofailover", "nosync", "noloadbalance", "clonefrom", "nostream");
        tags.CheckInteger("failover_priority", int.MinValue, int.MaxValue);
        tags.CheckInteger("sync_priority", int.MinValue, int.MaxValue);
        if (PythonTruth.IsTruthy(tags["replicatefrom"]))
        {
            tags.CheckScalars("replicatefrom");
        }

        if (root["tags"] is JsonObject all && JsonText.Compact(all).Length > MaxTextLength)
        {
            RootChecker.AddError("tags", "must be smaller than 64 kB, because they are published in the member key.");
        }
    }

    /// <summary>Checks the keys of one map. If the map is absent or has another type, all checks pass.</summary>
    private readonly struct SectionChecker(JsonObject? map, string prefix, List<ConfigurationException> errors)
    {
        private const string MapRemedy = "must be a map: lines of the form \"name: value\", without a leading dash.";

        public string[] Keys => [.. (map ?? []).Select(pair => pair.Key)];

        public JsonNode? this[string key] => map?[key];

        public void AddError(string key, string remedy) =>
            errors.Add(
                new ConfigurationException(GetPath(key), SettingTree.FormatValue(GetPath(key), this[key]!), remedy)
            );

        /// <summary>
        /// Checks that the value is a map, and returns its checker. As in Patroni, <c>[]</c>, <c>false</c> and <c>0</c>
        /// count as an empty map.
        /// </summary>
        public SectionChecker CheckMap(string key)
        {
            if (this[key] is not JsonObject && PythonTruth.IsTruthy(this[key]))
            {
                AddError(key, MapRemedy);
            }

            return new(this[key] as JsonObject, GetPath(key) + ".", errors);
        }

        /// <summary>
        /// Checks that the section of a custom bootstrap or replica creation method is a map, and returns its checker.
        /// An invalid value is not printed, because it may contain a secret.
        /// </summary>
        public SectionChecker CheckMethodSection(string key)
        {
            if (this[key] is { } node and not JsonObject && PythonTruth.IsTruthy(node))
            {
                errors.Add(
                    new ConfigurationException(
                        GetPath(key),
                        SettingTree.DescribeType(node),
                        "must be a map with the key command."
                    )
                );
            }

            return new(this[key] as JsonObject, GetPath(key) + ".", errors);
        }

        public void CheckParameters(string key)
        {
            var parameters = CheckMap(key);
            parameters.CheckScalarsOrLists(parameters.Keys);
        }

        public void CheckScalars(params ReadOnlySpan<string> keys)
        {
            foreach (var key in keys)
            {
                if (this[key] is JsonObject or JsonArray)
                {
                    AddError(key, "must be a single value. If it begins with a bracket or a brace, put it in quotes.");
                }
                else if (ValueParsers.GetText(this[key]) is { Length: > MaxTextLength })
                {
                    AddError(key, "must be shorter than 64 kB.");
                }
            }
        }

        /// <summary>Checks that each value is a scalar or a list of scalars.</summary>
        public void CheckScalarsOrLists(params ReadOnlySpan<string> keys)
        {
            foreach (var key in keys)
            {
                var items = this[key] as JsonArray ?? (IEnumerable<JsonNode?>)[this[key]];
                if (items.Any(item => item is not JsonValue && PythonTruth.IsTruthy(item)))
                {
                    AddError(key, "must be a value or a list of values. Put a value that contains \": \" in quotes.");
                }
            }
        }

        public void CheckBooleans(params ReadOnlySpan<string> keys)
        {
            foreach (var key in keys)
            {
                if (!IsAbsent(this[key]) && ValueParsers.ParseBool(this[key]) is null)
                {
                    AddError(key, "must be true or false.");
                }
            }
        }

        public void CheckInteger(string key, long min, long max, string? unit = null)
        {
            var value = ValueParsers.ParseInteger(this[key], unit);
            if (!IsAbsent(this[key]) && !(value >= min && value <= max))
            {
                AddError(key, FormattableString.Invariant($"must be an integer from {min} to {max}."));
            }
        }

        private string GetPath(string key) => prefix + ConfigurationException.ToPrintable(key);
    }
}
