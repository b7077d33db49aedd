using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Introspection;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Setup;

/// <summary>Completes a generated configuration with the settings of a running local server.</summary>
internal static class RunningServerImport
{
    /// <exception cref="ConfigurationException">The DSN is invalid, or the server cannot be queried.</exception>
    public static async Task AddToAsync(JsonObject root, string? dsn, IReadOnlyDictionary<string, string> environment)
    {
        var connectionOptions = LibpqSettings.Read(dsn, environment)
            ?? throw new ConfigurationException("Failed to parse DSN string"); // Patroni's wording.
        var postgresql = root["postgresql"]!.AsObject(); // The template always has these sections.
        var authentication = postgresql["authentication"]!.AsObject();
        var superuser = authentication["superuser"]!.AsObject();
        AddCredentials(connectionOptions, authentication, environment);

        var server = await RunningServer.InspectAsync(
            connectionOptions,
            BoottimeTimeProvider.Instance,
            CancellationToken.None
        );
        ServerSection.FillFromServer(server, postgresql, root["bootstrap"]!["dcs"]!["postgresql"]!.AsObject());
        if (!string.IsNullOrWhiteSpace(server.Settings.GetValueOrDefault("synchronous_standby_names")))
        {
            // The agent would replace the operator's list with its own, which may be weaker.
            root["bootstrap"]!["dcs"]![SyncSchema.Mode.Key] = false;
        }

        if (!server.Slots.IsEmpty)
        {
            root["bootstrap"]!["dcs"]!["slots"] = new JsonObject(server.Slots.Select(DescribeSlot));
        }

        if (server.Scope is { } scope)
        {
            root["scope"] = scope;
        }

        // If the password is configured as a file, do not copy it into the configuration.
        if (!superuser.ContainsKey("password"))
        {
            connectionOptions.Remove("password");
        }

        foreach (var (key, value) in connectionOptions.Where(pair => pair.Key is not ("host" or "port" or "dbname")))
        {
            superuser[key == "user" ? "username" : key] = value;
        }

        if (connectionOptions.GetValueOrDefault("host") is null or ['/', ..])
        {
            postgresql["use_unix_socket"] = true; // The connection above succeeded through a Unix socket.
        }

        var replication = authentication["replication"]!.AsObject();
        replication["username"] = server.ReplicationUser ?? replication["username"]?.DeepClone();
        var address = ValueParsers
            .ParseHostAndPort(ValueParsers.GetText(postgresql["connect_address"]), PostgresSchema.DefaultPort)
            ?.Host
            ?? Placeholder.Text;
        postgresql["connect_address"] =
            (address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address)
            + ":"
            + server.Settings["port"];
    }

    private static KeyValuePair<string, JsonNode?> DescribeSlot(PermanentSlot slot) =>
        new(
            slot.Name,
            slot.Plugin is null
                ? new JsonObject { ["type"] = "physical" }
                : new JsonObject
                {
                    ["type"] = "logical",
                    ["database"] = slot.Database,
                    ["plugin"] = slot.Plugin,
                }
        );

    /// <summary>Supplies the user and the password if the DSN lacks them. May prompt for the password.</summary>
    private static void AddCredentials(
        Dictionary<string, string> connectionOptions,
        JsonObject authentication,
        IReadOnlyDictionary<string, string> environment
    )
    {
        if (!connectionOptions.ContainsKey("user"))
        {
            connectionOptions["user"] = environment.GetValueOrDefault("HAAGENT_SUPERUSER_USERNAME")
                ?? environment.GetValueOrDefault("PATRONI_SUPERUSER_USERNAME")
                ?? Environment.UserName;
        }

        if (!connectionOptions.ContainsKey("password"))
        {
            var resolved = SecretFiles.Resolve(authentication, ["superuser.password"], environment);
            var configured = ValueParsers.GetText(resolved["superuser"]?["password"]);
            var password = configured == Placeholder.Text ? PasswordPrompt.Read() : configured;
            if (!string.IsNullOrEmpty(password))
            {
                connectionOptions["password"] = password;
            }
        }
    }
}
