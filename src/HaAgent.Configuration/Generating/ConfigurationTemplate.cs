using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Linux;

namespace HaAgent.Configuration.Generating;

/// <summary>
/// Builds the initial content of a generated configuration: this host's name and address, default settings, and
/// placeholders for the values that the operator must supply.
/// </summary>
public static class ConfigurationTemplate
{
    /// <summary>Creates the template.</summary>
    /// <param name="parameters">The PostgreSQL parameters for <c>bootstrap.dcs</c>.</param>
    /// <param name="environment">
    /// The environment. Settings from <c>PATRONI_</c> and <c>HAAGENT_</c> variables override the defaults.
    /// </param>
    /// <exception cref="HaAgent.Model.Settings.ConfigurationException">An environment variable is invalid.</exception>
    public static JsonObject Create(
        string hostName,
        JsonObject parameters,
        IReadOnlyDictionary<string, string> environment,
        SettingSchema schema
    )
    {
        var address = HostAddressFinder.Find(hostName);
        var restAddress = $"{address}:{ListenPorts.DefaultRestApiPort}";
        var postgresAddress = $"{address}:{ListenPorts.DefaultPostgresPort}";
        var dcs = CreateDefaults(TimingSchema.Ttl, TimingSchema.LoopWait, TimingSchema.RetryTimeout);
        dcs[SyncSchema.Mode.Key] = true;
        dcs["postgresql"] = new JsonObject { ["use_slots"] = true, ["parameters"] = parameters };
        var root = new JsonObject
        {
            ["scope"] = Placeholder.Text,
            ["name"] = hostName,
            ["log"] = CreateDefaults(
                LogSchema.IsJson,
                LogSchema.Level,
                LogSchema.TracebackAtDebug,
                LogSchema.Format,
                LogSchema.MaxQueueSize
            ),
            ["restapi"] = new JsonObject { ["listen"] = restAddress, ["connect_address"] = restAddress },
            ["bootstrap"] = new JsonObject { ["dcs"] = dcs },
            ["postgresql"] = new JsonObject
            {
                ["listen"] = postgresAddress,
                ["connect_address"] = postgresAddress,
                ["data_dir"] = Placeholder.Text,
                ["bin_dir"] = "",
                ["authentication"] = new JsonObject
                {
                    ["superuser"] = CreateUser("postgres"),
                    ["replication"] = CreateUser("replicator"),
                },
            },
            ["tags"] = new JsonObject
            {
                ["failover_priority"] = 1,
                ["sync_priority"] = 1,
                ["noloadbalance"] = false,
                ["clonefrom"] = true,
                ["nostream"] = false,
            },
        };
        ApplyEnvironment(root, environment, schema);
        if (!DcsSections.Known.Any(name => root[name] is not null))
        {
            root["etcd3"] = new JsonObject { ["hosts"] = Placeholder.Text };
        }

        return root;
    }

    /// <summary>
    /// Adds the settings that a sample configuration needs to bootstrap a new cluster: <c>bin_dir</c>, a rewind user
    /// and <c>pg_hba</c> rules.
    /// </summary>
    /// <param name="root">A configuration returned by <see cref="Create"/>.</param>
    /// <param name="searchPath">The value of <c>$PATH</c>.</param>
    public static void AddSampleSettings(JsonObject root, string searchPath)
    {
        var postgresql = root["postgresql"]!.AsObject();
        var authentication = postgresql["authentication"]!.AsObject();
        if (!PythonTruth.IsTruthy(postgresql["bin_dir"]))
        {
            postgresql["bin_dir"] = FindBinDirectory(searchPath);
        }

        authentication["rewind"] ??= CreateUser("rewind_user");
        var replicator = ValueParsers.GetText(authentication["replication"]?["username"]);
        postgresql["parameters"] = new JsonObject { ["password_encryption"] = "scram-sha-256" };
        postgresql["pg_hba"] = new JsonArray(
            "host all all all scram-sha-256",
            $"host replication {replicator} all scram-sha-256"
        );
        root["bootstrap"]!["dcs"]!["postgresql"]!["use_pg_rewind"] = true;
    }

    private static void ApplyEnvironment(
        JsonObject root,
        IReadOnlyDictionary<string, string> environment,
        SettingSchema schema
    )
    {
        var overlay = EnvironmentOverlay.Read(environment, schema);
        if (overlay.Errors is [var first, ..])
        {
            throw first.Error;
        }

        ConfigurationFiles.RejectNulCharacters(overlay.Patch);
        MergePatch.Apply(root, overlay.Patch);
        foreach (var user in root["postgresql"]!["authentication"]!.AsObject().Select(pair => pair.Value!.AsObject()))
        {
            // Remove the placeholder if the password comes from a file or a systemd credential. The key "password" must
            // not be set together with either of them.
            var hasPasswordFile = Setting.GetSecretKeys("password").Skip(1).Any(user.ContainsKey);
            if (hasPasswordFile && ValueParsers.GetText(user["password"]) == Placeholder.Text)
            {
                user.Remove("password");
            }
        }
    }

    /// <summary>
    /// Returns the <c>bin</c> directory of the newest PostgreSQL version that is installed in a Debian or Red Hat
    /// package location. Returns an empty string if the executables are in <c>$PATH</c> or were not found.
    /// </summary>
    private static string FindBinDirectory(string searchPath)
    {
        if (ExecutableLocator.Find("pg_controldata", searchPath) is not null)
        {
            return "";
        }

        return new (string Parent, string Pattern)[] { ("/usr/lib/postgresql", "*"), ("/usr", "pgsql-*") }
            .Where(location => Directory.Exists(location.Parent))
            .SelectMany(location => Directory.EnumerateDirectories(location.Parent, location.Pattern))
            .Select(directory => Path.Combine(directory, "bin"))
            .Where(directory => File.Exists(Path.Combine(directory, "postgres")))
            .MaxBy(directory => ValueParsers.ParseInteger(new string([.. directory.Where(char.IsAsciiDigit)])))
            ?? "";
    }

    private static JsonObject CreateDefaults(params Setting[] settings) =>
        new(settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Default?.DeepClone())));

    private static JsonObject CreateUser(string name) => new() { ["username"] = name, ["password"] = Placeholder.Text };
}
