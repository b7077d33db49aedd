using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Servers;

/// <summary>A reading of a running server that <c>init --adopt</c> is to take.</summary>
internal sealed partial class AdoptionFacts(JsonElement reading)
{
    /// <summary>
    /// The agent stores most parameters for all members itself, and a replica copies the main file. That leaves the
    /// commands and the parameters of extensions in included files, which are read as <c>included</c>.
    /// </summary>
    private const string Query = """
        SELECT json_build_object(
          'settings', (SELECT json_object_agg(name, setting) FROM pg_settings
                        WHERE name ~ '^(ssl|ssl_(ca|cert)_file|(config|hba|ident)_file|data_directory|listen_addresses|unix_socket_directories|synchronous_standby_names)$'),
          'is_standby', pg_is_in_recovery(),
          'altered', (SELECT min(name) FROM pg_file_settings
                       WHERE sourcefile LIKE '%/postgresql.auto.conf' AND name ~ '^ssl(_(ca|cert|key)_file)?$'),
          'file_error', (SELECT min(concat(file, ', line ', line, ': ', error)) FROM (
              SELECT sourcefile, sourceline, error FROM pg_file_settings AS f
               WHERE NOT EXISTS (SELECT FROM pg_settings WHERE name = lower(f.name) AND context = 'postmaster')
              UNION ALL SELECT 'pg_hba.conf', line_number, error FROM pg_hba_file_rules) AS e (file, line, error)
            WHERE error IS NOT NULL),
          'trust_line', (SELECT min(line_number) FROM pg_hba_file_rules
                          WHERE auth_method = 'trust' AND type <> 'local' AND address !~ '^(127\.|::1$|localhost$|samehost$)'),
          'rules', encode(pg_read_binary_file(current_setting('hba_file')), 'escape'),
          'included', (SELECT json_object_agg(name, setting) FROM pg_file_settings
                        WHERE applied AND name ~ '\.|^(archive_command|archive_library|restore_command)$'
                          AND sourcefile <> current_setting('config_file') AND sourcefile NOT LIKE '%/postgresql.auto.conf'),
          'slots', (SELECT json_object_agg(slot_name, json_strip_nulls(json_build_object('type', slot_type, 'database', database, 'plugin', plugin)))
                      FROM pg_replication_slots AS s
                     WHERE NOT temporary AND wal_status IS DISTINCT FROM 'lost' AND slot_name !~ '^pg_\d+_sync_'
                       AND to_json(s)->>'failover' IS DISTINCT FROM 'true'))
        """;

    private static readonly string[] WildcardAddresses = ["*", "0.0.0.0", "::"];

    public string DataDirectory => GetSetting("data_directory");

    public bool ListensEverywhere => ListenAddresses.Any(WildcardAddresses.Contains);

    private string[] ListenAddresses =>
        GetSetting("listen_addresses")
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <exception cref="SetupException">The server cannot be queried.</exception>
    public static async Task<AdoptionFacts> ReadAsync(int port)
    {
        var (output, problem) = await SqlShell.Local(port).TryAsync(Query);
        return problem is null
            ? new(JsonElement.Parse(output))
            : throw new SetupException(
                $"The server cannot be examined. It needs PostgreSQL 13 or later, a socket in /run/postgresql, and 'local all postgres peer' in pg_hba.conf.\n{problem}"
            );
    }

    public bool ListensOn(string address) => ListensEverywhere || ListenAddresses.Contains(address);

    /// <summary>Returns why the server cannot be adopted without harm, or null.</summary>
    public string? FindRefusal(DistributionServer server, string address, bool mayReplaceCertificate)
    {
        var certificate = GetSetting("ssl_cert_file");
        var hasOwnCertificate = GetSetting("ssl") == "on" && certificate != "/etc/ssl/certs/ssl-cert-snakeoil.pem";
        string[] files = ["config_file", "hba_file", "ident_file"];
        string[] usualNames = ["postgresql.conf", "pg_hba.conf", "pg_ident.conf"];
        var moved = files
            .Where((file, index) => GetSetting(file) != $"{server.ConfigDirectory}/{usualNames[index]}")
            .FirstOrDefault();
        (bool Applies, string Message)[] refusals =
        [
            (reading.GetProperty("is_standby").GetBoolean(), "is a standby. Adopt its primary."),
            (GetText("file_error") != "", $"might not start again. Correct {GetText("file_error")}."),
            (
                moved is not null,
                $"has its {moved} outside of {server.ConfigDirectory}, where a replica would lack it. Move it there."
            ),
            (
                ReferenceToFile().IsMatch(GetText("rules")),
                "refers to other files in pg_hba.conf, which a replica would lack. Put their content into it."
            ),
            (
                GetSetting("synchronous_standby_names") != "",
                "has synchronous_standby_names, which the agent would replace. Reset it."
            ),
            (
                GetSetting("ssl_ca_file") != "",
                "has ssl_ca_file, which the cluster needs for its own CA. Reset it, or set up the cluster by hand."
            ),
            (
                GetText("altered") != "",
                $"would ignore the cluster's certificate. Run ALTER SYSTEM RESET {GetText("altered")}."
            ),
            (
                hasOwnCertificate && !mayReplaceCertificate,
                $"has the certificate {certificate}. Clients that verify it would reject the cluster's. To accept that, add --replace-certificate."
            ),
            (
                GetText("trust_line") != "" && !ListensOn(address),
                $"must listen on {address}, where line {GetText("trust_line")} of pg_hba.conf would admit clients without a password. Change it."
            ),
        ];
        return refusals
            .Where(refusal => refusal.Applies)
            .Select(refusal => $"The server {server} {refusal.Message}")
            .FirstOrDefault();
    }

    /// <summary>Adds the server's layout, slots and included settings to the first member's configuration.</summary>
    public JsonObject AddTo(JsonObject root, HostState host, DistributionServer server)
    {
        var addresses = ListensOn(host.Address) ? ListenAddresses : [.. ListenAddresses, host.Address];
        var section = root["postgresql"]!; // AgentFile creates all of these sections.
        section["config_dir"] = server.ConfigDirectory;
        section["listen"] = $"{(ListensEverywhere ? "*" : string.Join(',', addresses))}:{host.Cluster.Port}";
        section["parameters"]!["unix_socket_directories"] = GetSetting("unix_socket_directories");

        var settings = root["bootstrap"]!["dcs"]!;
        if (JsonObject.Create(reading.GetProperty("slots")) is { } slots)
        {
            settings["slots"] = slots;
        }

        if (JsonObject.Create(reading.GetProperty("included")) is { } included)
        {
            settings["postgresql"]!["parameters"] = included;
        }

        return root;
    }

    private string GetSetting(string name) => reading.GetProperty("settings").GetProperty(name).ToString();

    /// <summary>Returns an empty text for null.</summary>
    private string GetText(string name) => reading.GetProperty(name).ToString();

    [GeneratedRegex(@"^\s*include|^[^#\n]*[\s,]@", RegexOptions.Multiline)]
    private static partial Regex ReferenceToFile();
}
