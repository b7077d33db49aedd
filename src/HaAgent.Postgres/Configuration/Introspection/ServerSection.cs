using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Parameters;

namespace HaAgent.Postgres.Configuration.Introspection;

/// <summary>
/// Converts a server's settings to an agent configuration, split into local settings and settings that all members
/// share.
/// </summary>
public static class ServerSection
{
    /// <summary>
    /// Parameters that hold either a path on this host or a command, which may contain secrets. These parameters are
    /// never written to the DCS, because other users may be able to read the DCS.
    /// </summary>
    private static readonly HashSet<string> LocalParameters = new(StringComparer.OrdinalIgnoreCase)
    {
        "archive_command",
        "restore_command",
        "archive_cleanup_command",
        "recovery_end_command",
        "ssl_passphrase_command",
        "external_pid_file",
        "unix_socket_directories",
        "ssl_cert_file",
        "ssl_key_file",
        "ssl_ca_file",
        "ssl_crl_file",
        "ssl_crl_dir",
    };

    /// <summary>Returns whether the parameter stays in the local configuration.</summary>
    /// <remarks>
    /// All extension parameters, whose names contain a dot, stay local, because any of them could hold a secret.
    /// </remarks>
    private static bool IsLocal(string name) =>
        LocalParameters.Contains(name) || name.Contains('.', StringComparison.Ordinal);

    /// <summary>
    /// Parameters that have their own agent setting, or that the agent computes, such as <c>primary_conninfo</c>.
    /// </summary>
    private static readonly HashSet<string> ManagedParameters = new(StringComparer.OrdinalIgnoreCase)
    {
        "data_directory",
        "config_file",
        "hba_file",
        "ident_file",
        "listen_addresses",
        "port",
        "cluster_name",
        "primary_conninfo",
        "primary_slot_name",
        "promote_trigger_file",
    };

    /// <summary>Returns the parameters of a new cluster, for use when there is no server to inspect.</summary>
    public static JsonObject BuildDefaultParameters() => ToJsonObject(ControlledParameters.Defaults);

    /// <summary>Fills the local and the shared configuration section from the running server.</summary>
    /// <param name="postgresql">The local <c>postgresql</c> section.</param>
    /// <param name="shared">The <c>bootstrap.dcs.postgresql</c> section. Its parameters are replaced.</param>
    /// <exception cref="ConfigurationException">A configuration file of the server cannot be read.</exception>
    public static void FillFromServer(RunningServer server, JsonObject postgresql, JsonObject shared)
    {
        var settings = server.Settings;
        var addresses = string.Join(
            ',',
            settings["listen_addresses"]
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Select(address => address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address)
        );
        postgresql["listen"] = $"{(addresses.Length == 0 ? "localhost" : addresses)}:{settings["port"]}";
        postgresql["data_dir"] = server.DataDirectory;
        postgresql["bin_dir"] = server.BinDirectory;
        var localParameters = ToJsonObject(settings.Where(setting => IsLocal(setting.Key)));
        AddFileSettings(server, postgresql, localParameters);
        if (localParameters.Count > 0)
        {
            postgresql["parameters"] = localParameters;
        }

        shared["parameters"] = ToJsonObject(settings.Where(setting => IsShared(setting.Key, setting.Value)));
    }

    /// <summary>Returns whether the parameter belongs in the configuration that all members share.</summary>
    internal static bool IsShared(string name, string value)
    {
        // The server's own standbys follow this host, so another primary would wait for them forever.
        var namesStandbys = name is "synchronous_standby_names" or "synchronized_standby_slots";
        if (IsLocal(name) || ManagedParameters.Contains(name) || namesStandbys)
        {
            return false;
        }

        // The agent would ignore an invalid value, so such a value is omitted from the generated configuration.
        return !ControlledParameters.IsControlled(name) || ControlledParameters.IsValid(name, value);
    }

    /// <summary>
    /// Adds the settings that locate the server's configuration files. If <c>pg_hba.conf</c> or <c>pg_ident.conf</c> is
    /// in the default location, the agent would overwrite that file, so its rules are copied into the agent
    /// configuration. For a file in another location, only the path is added.
    /// </summary>
    private static void AddFileSettings(RunningServer server, JsonObject postgresql, JsonObject parameters)
    {
        var configFile = server.Settings["config_file"];
        var directory = Path.GetDirectoryName(configFile) ?? server.DataDirectory;
        if (directory != server.DataDirectory)
        {
            postgresql["config_dir"] = directory;
        }

        var name = Path.GetFileNameWithoutExtension(configFile);
        if (name.Length > 0 && name != "postgresql")
        {
            postgresql["config_base_name"] = name;
        }

        var hba = server.Settings["hba_file"];
        if (hba != Path.Combine(directory, "pg_hba.conf"))
        {
            parameters["hba_file"] = hba;
        }
        else if (AuthFileReader.ReadHbaRules(hba, server.Version) is { Count: > 0 } rules)
        {
            postgresql["pg_hba"] = ToJsonArray(rules);
        }

        var ident = server.Settings["ident_file"];
        if (ident != Path.Combine(directory, "pg_ident.conf"))
        {
            parameters["ident_file"] = ident;
        }
        else if (AuthFileReader.ReadRules(ident) is { Count: > 0 } maps)
        {
            postgresql["pg_ident"] = ToJsonArray(maps);
        }
    }

    internal static JsonObject ToJsonObject(IEnumerable<KeyValuePair<string, string>> settings) =>
        new(settings.Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)ToJsonValue(setting.Value))));

    private static JsonArray ToJsonArray(List<string> lines) => [.. lines.Select(line => (JsonNode)line)];

    private static JsonValue ToJsonValue(string value) =>
        long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
        && number.ToString(CultureInfo.InvariantCulture) == value
            ? JsonValue.Create(number)
            : JsonValue.Create(value);
}
