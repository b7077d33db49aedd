using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Generating;

/// <summary>What every generated configuration begins with: a node that knows its host, and placeholders for the rest.</summary>
public static class ConfigurationTemplate
{
    /// <param name="parameters">Of PostgreSQL, for a new cluster.</param>
    /// <param name="environment">Its <c>PATRONI_</c> and <c>HAAGENT_</c> variables are written into the result.</param>
    /// <exception cref="ConfigurationException">A variable is invalid.</exception>
    public static JsonObject Create(
        string hostName,
        JsonObject parameters,
        IReadOnlyDictionary<string, string> environment
    )
    {
        var address = HostAddress.Find(hostName);
        var root = new JsonObject
        {
            ["scope"] = Placeholder.Text,
            ["name"] = hostName,
            ["log"] = new JsonObject
            {
                ["type"] = "plain",
                ["level"] = "INFO",
                ["traceback_level"] = "ERROR",
                ["format"] = LogOptions.DefaultFormat,
                ["max_queue_size"] = new LogOptions().MaxQueueSize,
            },
            ["restapi"] = new JsonObject { ["listen"] = address + ":8008", ["connect_address"] = address + ":8008" },
            ["bootstrap"] = new JsonObject
            {
                ["dcs"] = new JsonObject
                {
                    ["ttl"] = 30,
                    ["loop_wait"] = 10,
                    ["retry_timeout"] = 10,
                    ["postgresql"] = new JsonObject { ["use_slots"] = true, ["parameters"] = parameters },
                },
            },
            ["postgresql"] = new JsonObject
            {
                ["listen"] = address + ":5432",
                ["connect_address"] = address + ":5432",
                ["data_dir"] = Placeholder.Text,
                ["bin_dir"] = "",
                ["authentication"] = new JsonObject
                {
                    ["superuser"] = User("postgres"),
                    ["replication"] = User("replicator"),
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
        ApplyEnvironment(root, environment);
        if (!Rules.DcsSections.Known.Any(name => root[name] is not null))
        {
            root["etcd3"] = new JsonObject { ["hosts"] = Placeholder.Text };
        }

        return root;
    }

    /// <summary>What a sample has beyond that: users and rules for a cluster that is still to be founded.</summary>
    /// <param name="searchPath"><c>$PATH</c>.</param>
    public static void AddSample(JsonObject root, string searchPath)
    {
        ArgumentNullException.ThrowIfNull(root);
        var postgresql = root["postgresql"]!.AsObject(); // Create has made it
        var authentication = postgresql["authentication"]!.AsObject();
        if (!Truthy.Is(postgresql["bin_dir"]))
        {
            postgresql["bin_dir"] = ServerPrograms(searchPath);
        }

        authentication["rewind"] ??= User("rewind_user");
        var replicator = ValueParsers.Text(authentication["replication"]?["username"]);
        postgresql["parameters"] = new JsonObject { ["password_encryption"] = "scram-sha-256" };
        postgresql["pg_hba"] = new JsonArray(
            "host all all all scram-sha-256",
            $"host replication {replicator} all scram-sha-256"
        );
        root["bootstrap"]!["dcs"]!["postgresql"]!["use_pg_rewind"] = true;
    }

    private static void ApplyEnvironment(JsonObject root, IReadOnlyDictionary<string, string> environment)
    {
        var overlay = EnvironmentOverlay.Read(environment);
        Rules.LocalRules.ThrowFirst(overlay.Errors.Select(bad => bad.Error));
        SettingTree.RefuseNul(overlay.Patch);
        MergePatch.Apply(root, overlay.Patch);
        foreach (var user in root["postgresql"]!["authentication"]!.AsObject().Select(pair => pair.Value!.AsObject()))
        {
            var hasReference = SecretFiles.Forms("password").Skip(1).Any(user.ContainsKey);
            if (hasReference && ValueParsers.Text(user["password"]) == Placeholder.Text)
            {
                user.Remove("password");
            }
        }
    }

    /// <summary>Where Debian and Red Hat put the server's programs, which are not in <c>$PATH</c> there: the newest version.</summary>
    private static string ServerPrograms(string searchPath)
    {
        if (
            searchPath
                .Split(':', StringSplitOptions.RemoveEmptyEntries)
                .Any(folder => File.Exists(Path.Combine(folder, "pg_controldata")))
        )
        {
            return "";
        }

        return new[] { ("/usr/lib/postgresql", "*"), ("/usr", "pgsql-*") }
            .Where(place => Directory.Exists(place.Item1))
            .SelectMany(place => Directory.EnumerateDirectories(place.Item1, place.Item2))
            .Select(folder => Path.Combine(folder, "bin"))
            .Where(folder => File.Exists(Path.Combine(folder, "postgres")))
            .MaxBy(folder => ValueParsers.Integer(new string([.. folder.Where(char.IsAsciiDigit)])))
            ?? "";
    }

    private static JsonObject User(string name) => new() { ["username"] = name, ["password"] = Placeholder.Text };
}
