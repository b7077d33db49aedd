using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Describing;

/// <summary>
/// Converts a server's settings to an agent configuration, split into local settings and settings that all members
/// share.
/// </summary>
public static class ServerSection
{
    /// <summary>
    /// Commands, which may contain secrets, and paths on this host. They are never written to the DCS, which other
    /// users may be able to read.
    /// </summary>
    private static readonly HashSet<string> Local = new(StringComparer.OrdinalIgnoreCase)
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

    /// <summary>
    /// Extension parameters, whose names contain a dot, are local too. Any of them may be a secret such as a key.
    /// </summary>
    private static bool IsLocal(string name) => Local.Contains(name) || name.Contains('.', StringComparison.Ordinal);

    /// <summary>
    /// Parameters that have their own agent setting or that the agent computes, such as a standby's upstream server and
    /// its password.
    /// </summary>
    private static readonly HashSet<string> Elsewhere = new(StringComparer.OrdinalIgnoreCase)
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
    public static JsonObject DefaultParameters()
    {
        var parameters = new JsonObject();
        foreach (var (name, value) in ControlledParameters.Defaults)
        {
            parameters[name] = Scalar(value);
        }

        return parameters;
    }

    /// <summary>Fills both configuration sections from the running server.</summary>
    /// <param name="postgresql">The local <c>postgresql</c> section.</param>
    /// <param name="shared"><c>bootstrap.dcs.postgresql</c>. Its parameters are replaced.</param>
    /// <exception cref="ConfigurationException">A configuration file of the server cannot be read.</exception>
    public static void Describe(RunningServer server, JsonObject postgresql, JsonObject shared)
    {
        ArgumentNullException.ThrowIfNull(server);
        ArgumentNullException.ThrowIfNull(postgresql);
        ArgumentNullException.ThrowIfNull(shared);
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
        var own = Parameters(settings.Where(setting => IsLocal(setting.Key)));
        Files(server, postgresql, own);
        if (own.Count > 0)
        {
            postgresql["parameters"] = own;
        }

        shared["parameters"] = Parameters(
            settings.Where(setting =>
                !IsLocal(setting.Key)
                && !Elsewhere.Contains(setting.Key)
                && (!ControlledParameters.IsControlled(setting.Key) || IsAccepted(setting.Key, setting.Value))
            )
        );
    }

    /// <summary>
    /// Copies authentication rules into the configuration if the agent would overwrite their file. A file in another
    /// location is only referenced.
    /// </summary>
    private static void Files(RunningServer server, JsonObject postgresql, JsonObject parameters)
    {
        var main = server.Settings["config_file"];
        var folder = Path.GetDirectoryName(main) ?? server.DataDirectory;
        if (folder != server.DataDirectory)
        {
            postgresql["config_dir"] = folder;
        }

        if (Path.GetFileNameWithoutExtension(main) is not "postgresql" and { Length: > 0 } name)
        {
            postgresql["config_base_name"] = name;
        }

        if (server.Settings["hba_file"] is var hba && hba != Path.Combine(folder, "pg_hba.conf"))
        {
            parameters["hba_file"] = hba;
        }
        else if (AccessFile.HbaRules(hba, server.Version) is { Count: > 0 } rules)
        {
            postgresql["pg_hba"] = Lines(rules);
        }

        if (server.Settings["ident_file"] is var ident && ident != Path.Combine(folder, "pg_ident.conf"))
        {
            parameters["ident_file"] = ident;
        }
        else if (AccessFile.IdentRules(ident) is { Count: > 0 } maps)
        {
            postgresql["pg_ident"] = Lines(maps);
        }
    }

    /// <summary>
    /// Whether the agent would use this value. A rejected value is omitted, so that the output shows no value that has
    /// no effect.
    /// </summary>
    private static bool IsAccepted(string name, string value)
    {
        var accepted = true;
        _ = ControlledParameters.Accept(name, value, _ => accepted = false);
        return accepted;
    }

    private static JsonObject Parameters(IEnumerable<KeyValuePair<string, string>> settings) =>
        new(settings.Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)Scalar(setting.Value))));

    private static JsonArray Lines(List<string> lines) => [.. lines.Select(line => (JsonNode)line)];

    private static JsonValue Scalar(string value) =>
        long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
        && number.ToString(CultureInfo.InvariantCulture) == value
            ? JsonValue.Create(number)
            : JsonValue.Create(value);
}
