using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Configuration.Validation;

/// <summary>
/// Implements <c>--validate-config</c>, which reports all problems in a configuration without changing anything.
/// </summary>
/// <remarks>
/// Each problem is one line. If Patroni has the same check, the line has Patroni's format, <c>PATH VALUE PROBLEM</c>.
/// </remarks>
public static class ConfigurationValidator
{
    private static readonly (string Name, long Min, long Max)[] ParameterRanges =
    [
        ("max_connections", 1, 262143),
        ("max_locks_per_transaction", 10, 2147483647),
        ("max_prepared_transactions", 0, 262143),
        ("max_replication_slots", 0, 262143),
        ("max_wal_senders", 0, 262143),
        ("max_worker_processes", 0, 262143),
    ];

    /// <summary>
    /// Validates the configuration. This resolves host names, probes the listen ports and connects to the DCS hosts.
    /// </summary>
    /// <param name="searchPath">The value of <c>$PATH</c>, used if <c>postgresql.bin_dir</c> is not set.</param>
    /// <param name="ignoreListenPort">
    /// Whether ports that are already in use are accepted (the <c>-i</c> option).
    /// </param>
    /// <returns>One line for each problem; empty if the configuration is valid.</returns>
    public static async Task<ImmutableArray<string>> ValidateAsync(
        LocalConfiguration configuration,
        string searchPath,
        bool ignoreListenPort,
        CancellationToken cancellationToken
    )
    {
        var validation = new ValidationContext(configuration.Root, ignoreListenPort, cancellationToken);
        CheckGlobalSettings(validation);
        CheckLog(validation);
        CheckBootstrap(validation);
        await CheckRestApiAsync(validation);
        CheckCtl(validation);
        await DcsValidator.ValidateAsync(validation);
        await PostgresqlValidator.ValidateAsync(validation, searchPath);
        CheckWatchdog(validation);
        CheckTags(validation);
        DirectoryValidator.Check(validation);
        foreach (var error in LocalConfigurationChecks.GetAgentErrors(configuration.Root))
        {
            validation.ReportUnlessDuplicate(error);
        }

        CheckTlsFiles(validation);
        foreach (var unsupported in UnsupportedFeatureCheck.Check(configuration.Root).Errors)
        {
            validation.Report(unsupported.Message);
        }

        foreach (var error in BootstrapOptions.Read(configuration.Root).Errors)
        {
            validation.ReportUnlessDuplicate(error);
        }

        // A setting that still holds a placeholder already has an error that says so. Omit the other errors that the
        // placeholder causes for that setting.
        var placeholders = Placeholder.FindPaths(configuration.Root);
        return
        [
            .. validation.Lines.Where(line =>
                !placeholders.Any(path => line.StartsWith(path + " " + Placeholder.Text, StringComparison.Ordinal))
            ),
        ];
    }

    /// <summary>
    /// Returns whether one of the <paramref name="lines"/> already reports the setting that <paramref name="error"/> is
    /// about.
    /// </summary>
    public static bool IsReported(ImmutableArray<string> lines, ConfigurationException error) =>
        ValidationContext.IsReported(lines, error);

    /// <summary>Reads the certificates and keys as the agent does at startup.</summary>
    private static void CheckTlsFiles(ValidationContext validation)
    {
        try
        {
            TlsFilesCheck.Run(
                RestApiOptions.Read(validation.Root).Tls,
                CtlOptions.Read(validation.Root),
                ImmutableArray.CreateBuilder<string>()
            );
        }
        catch (ConfigurationException error)
        {
            validation.ReportUnlessDuplicate(error);
        }
    }

    /// <summary>
    /// Returns the merged files and environment variables as YAML, for the <c>-p</c> option. The Consul token is
    /// masked.
    /// </summary>
    public static string ToYaml(LocalConfiguration configuration)
    {
        var root = configuration.UnresolvedRoot.DeepClone().AsObject();
        if (root[DcsSections.Consul] is JsonObject consul && PythonTruth.IsTruthy(consul["token"]))
        {
            consul["token"] = SecretMask.Text;
        }

        return Yaml11Writer.WriteBlock(root);
    }

    private static void CheckGlobalSettings(ValidationContext validation)
    {
        _ = validation.CheckString("name", required: true);
        _ = validation.CheckString("scope", required: true);
        _ = validation.CheckString("namespace");
        validation.CheckInteger("thread_pool_size", min: 5);
        validation.CheckInteger("thread_stack_size", min: 65536, unit: "B");
    }

    private static void CheckLog(ValidationContext validation)
    {
        if (validation.CheckMap("log") is null)
        {
            return;
        }

        validation.CheckOneOf("log.type", "plain", "json");
        validation.CheckOneOf("log.level", "debug", "info", "warn", "warning", "error", "fatal", "critical");
        validation.CheckOneOf("log.traceback_level", "debug", "error");
        CheckLogFormat(validation);
        validation.CheckStrings("log.", "dateformat", "dir");
        _ = validation.CheckMap("log.static_fields");
        validation.CheckInteger("log.max_queue_size");
        validation.CheckInteger("log.file_num");
        validation.CheckInteger("log.file_size");
        validation.CheckInteger("log.mode", min: 0, max: 0b111_111_111);
        _ = validation.CheckMap("log.loggers");
        validation.CheckBoolean("log.deduplicate_heartbeat_logs");
    }

    private static void CheckLogFormat(ValidationContext validation)
    {
        var problem = validation.Find("log.format") switch
        {
            null => null,
            JsonArray { Count: 0 } => "should contain at least one item",
            JsonArray list => list.All(IsLogAttribute)
                ? null
                : "each item should be a string or a dictionary with string values",
            { } other => other.GetValueKind() == JsonValueKind.String ? null : "Should be a string or a list",
        };
        if (problem is not null)
        {
            validation.Report("log.format", validation.Find("log.format"), "didn't pass validation: " + problem);
        }
    }

    private static bool IsLogAttribute(JsonNode? item) =>
        item is JsonObject map
            ? map.All(pair => pair.Value?.GetValueKind() == JsonValueKind.String)
            : item?.GetValueKind() == JsonValueKind.String;

    private static void CheckBootstrap(ValidationContext validation)
    {
        if (validation.CheckMap("bootstrap") is null || validation.CheckMap("bootstrap.dcs", required: true) is null)
        {
            return;
        }

        const string Dcs = "bootstrap.dcs.";
        validation.CheckInteger(Dcs + "ttl", min: (long)TimingLimits.Minimums.Ttl.TotalSeconds);
        validation.CheckInteger(Dcs + "loop_wait", min: (long)TimingLimits.Minimums.LoopWait.TotalSeconds);
        validation.CheckInteger(Dcs + "retry_timeout", min: (long)TimingLimits.Minimums.RetryTimeout.TotalSeconds);
        validation.CheckInteger(Dcs + "maximum_lag_on_failover", min: 0);
        validation.CheckInteger(Dcs + "maximum_lag_on_syncnode", min: -1);
        validation.CheckInteger(Dcs + "max_timelines_history");
        foreach (var role in new[] { "primary", "master" })
        {
            validation.CheckInteger(Dcs + role + "_start_timeout", min: 0);
            validation.CheckInteger(Dcs + role + "_stop_timeout", min: 0);
        }

        validation.CheckInteger(Dcs + "synchronous_node_count", min: 1);
        validation.CheckInteger(Dcs + "member_slots_ttl", min: 0, unit: "s");
        validation.CheckBooleans(
            Dcs,
            "check_timeline",
            "failsafe_mode",
            "synchronous_mode_strict",
            SyncSettings.ManageSlotsKey
        );
        if (validation.Find(Dcs + "synchronous_mode") is { } mode && SyncSettings.ReadMode(mode) is null)
        {
            validation.Report(
                Dcs + "synchronous_mode",
                mode,
                "didn't pass validation: invalid value for synchronous_mode"
            );
        }

        foreach (var map in new[] { "standby_cluster", "slots", "postgresql", "postgresql.parameters" })
        {
            _ = validation.CheckMap(Dcs + map);
        }

        foreach (var (name, min, max) in ParameterRanges)
        {
            validation.CheckInteger(Dcs + "postgresql.parameters." + name, min, max);
        }

        validation.CheckBooleans(Dcs + "postgresql.", "use_slots", "use_pg_rewind");
    }

    private static async Task CheckRestApiAsync(ValidationContext validation)
    {
        if (validation.CheckMap("restapi", required: true) is null)
        {
            return;
        }

        await validation.CheckListenAddressAsync("restapi.listen", defaultPort: null);
        await validation.CheckConnectAddressAsync("restapi.connect_address", defaultPort: null, required: true);
        CheckAuthentication(validation, "restapi");
        validation.CheckStrings("restapi.", "certfile", "keyfile", "keyfile_password", "cafile", "ciphers");
        validation.CheckOneOf("restapi.verify_client", "none", "optional", "required");
        validation.CheckOneOf("restapi.server_tokens", "minimal", "productonly", "original");
        await CheckAllowlistAsync(validation);
        validation.CheckBoolean("restapi.allowlist_include_members");
        _ = validation.CheckMap("restapi.http_extra_headers");
        _ = validation.CheckMap("restapi.https_extra_headers");
        validation.CheckInteger("restapi.request_queue_size", min: 0, max: 4096);
        validation.CheckInteger("restapi.thread_pool_size", min: 5);
    }

    /// <summary>
    /// Checks that the allowlist is a list, and reports host names in it that cannot be resolved. Such names do not
    /// prevent startup, but are probably typos.
    /// </summary>
    private static async Task CheckAllowlistAsync(ValidationContext validation)
    {
        foreach (
            var name in ValueParsers
                .ParseList(validation.CheckList("restapi.allowlist"))
                .Where(AllowlistEntry.IsHostName)
        )
        {
            if (
                await NetworkProbes.ResolveAsync(name, validation.Cancellation) == NetworkProbes.Resolution.DoesNotExist
            )
            {
                validation.Report("restapi.allowlist", name, "didn't pass validation: the name cannot be resolved.");
            }
        }
    }

    private static void CheckCtl(ValidationContext validation)
    {
        if (validation.CheckMap("ctl") is not null)
        {
            validation.CheckBoolean("ctl.insecure");
            validation.CheckStrings("ctl.", "cacert", "certfile", "keyfile", "keyfile_password");
            CheckAuthentication(validation, "ctl");
        }
    }

    /// <summary>
    /// Checks that the credentials are present. Their values are not checked, so that they are never printed.
    /// </summary>
    private static void CheckAuthentication(ValidationContext validation, string section)
    {
        if (validation.Find(section + ".authentication") is JsonValue or JsonArray)
        {
            validation.Report(section + ".authentication", node: null, "is not a dictionary");
        }
        else if (validation.CheckMap(section + ".authentication") is not null)
        {
            _ = validation.CheckPresent(section + ".authentication.username", required: true);
            _ = validation.CheckPresent(section + ".authentication.password", required: true);
        }
    }

    private static void CheckWatchdog(ValidationContext validation)
    {
        if (validation.CheckMap("watchdog") is null)
        {
            return;
        }

        if (validation.Find("watchdog.mode") is { } mode && WatchdogOptions.ParseMode(mode) is null)
        {
            validation.Report("watchdog.mode", mode, ValidationContext.WrongValueMessage);
        }

        _ = validation.CheckString("watchdog.device");
        validation.CheckInteger("watchdog.safety_margin", min: -1);
    }

    private static void CheckTags(ValidationContext validation)
    {
        if (validation.CheckMap("tags") is not { } tags)
        {
            return;
        }

        foreach (var (boolean, priority) in new[] { ("nofailover", "failover_priority"), ("nosync", "sync_priority") })
        {
            if (tags.ContainsKey(boolean) && tags.ContainsKey(priority))
            {
                // The wording and the two spaces are Patroni's.
                validation.Report($"tags  Multiple of ('{boolean}', '{priority}') provided");
            }

            validation.CheckBoolean("tags." + boolean);
            validation.CheckInteger("tags." + priority, min: 0);
        }

        validation.CheckBooleans("tags.", "clonefrom", "noloadbalance", "nostream");
        _ = validation.CheckString("tags.replicatefrom");
    }
}
