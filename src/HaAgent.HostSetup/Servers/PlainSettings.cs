using System.Text.RegularExpressions;
using HaAgent.HostSetup.Local;
using HaAgent.Platform.Text;
using HaAgent.Postgres.Configuration.Parameters;

namespace HaAgent.HostSetup.Servers;

/// <summary>
/// Composes a <c>postgresql.conf</c> with which the server runs as it did under the agent, but alone.
/// </summary>
internal static partial class PlainSettings
{
    /// <summary>Without a standby, commits or the consumers of slots would wait forever for the first two.</summary>
    private static readonly string[] Omitted =
    [
        "synchronous_standby_names",
        "synchronized_standby_slots",
        "cluster_name",
        "include",
        "include_dir",
        "include_if_exists",
    ];

    /// <summary>Returns whether the <c>postgresql.conf</c> in a directory is still the agent's.</summary>
    public static bool IsManaged(string directory) =>
        PostgresConfFile.IsGenerated(LosslessText.ReadFile($"{directory}/postgresql.conf"));

    /// <summary>Reads <c>pg_hba.conf</c> or <c>pg_ident.conf</c>, without the agent's warning against edits.</summary>
    public static string ReadRules(string path) =>
        LosslessText.ReadFile(path).Replace(PostgresConfFile.Header, "", StringComparison.Ordinal);

    /// <summary>Returns whether a <c>pg_hba.conf</c> checks client certificates.</summary>
    public static bool NeedsCa(string rules) => CertificateRule().IsMatch(rules);

    /// <summary>If the server stays in its directory, its original file is continued, with its comments.</summary>
    /// <param name="source">The directory of the agent's <c>postgresql.conf</c>.</param>
    /// <param name="keepsCa">Whether a rule of <c>pg_hba.conf</c> still needs <c>ssl_ca_file</c>.</param>
    public static string Compose(string source, string target, DistributionServer server, bool keepsCa)
    {
        var original = $"{source}/postgresql.base.conf";
        var isContinued = source == target;
        var known = isContinued ? ConfReader.Read(original) : [];
        var values = new OrderedDictionary<string, string>();
        foreach (var setting in ConfReader.Read($"{source}/postgresql.conf"))
        {
            values[setting.Name] = setting.Value;
        }

        // A later cluster on this host would replace the files in /etc/haagent.
        foreach (var name in (string[])["ssl_cert_file", "ssl_key_file", "ssl_ca_file"])
        {
            var copy = values.GetValueOrDefault(name) switch
            {
                HostFiles.MemberCertificate => $"{target}/server.pem",
                HostFiles.CaCertificate => $"{target}/ca.crt",
                var other => other,
            };
            if (copy is not null)
            {
                values[name] = copy;
            }
        }

        values["data_directory"] = server.DataDirectory;
        values["hba_file"] = $"{target}/pg_hba.conf";
        values["ident_file"] = $"{target}/pg_ident.conf";
        values["external_pid_file"] = $"/var/run/postgresql/{server.Version}-{server.Name}.pid";
        var lines =
            from pair in values
            where
                !Omitted.Contains(pair.Key)
                && !RecoveryParameters.Contains(pair.Key)
                && (keepsCa || pair.Key != "ssl_ca_file")
            where known.FindEffective(pair.Key)?.Value != pair.Value
            select $"{pair.Key} = {PostgresConfFile.Quote(pair.Value)}\n";
        return isContinued
            ? $"{LosslessText.ReadFile(original).TrimEnd('\n')}\n\n# The settings that the server had in its cluster.\n{string.Concat(lines)}"
            : $"{string.Concat(lines)}include_dir = 'conf.d'\n";
    }

    [GeneratedRegex(@"^[^#\n]*\s(cert\b|clientcert=)", RegexOptions.Multiline)]
    private static partial Regex CertificateRule();
}
