using HaAgent.Build.Common;

namespace HaAgent.Build.Packaging;

/// <summary>
/// Derives the units of agents from <c>systemd/haagent.service</c>, so that they share the settings that protect
/// PostgreSQL.
/// </summary>
internal static class SystemdUnits
{
    /// <summary>Returns <c>haagent.service</c> for programs in <c>PREFIX/bin</c>.</summary>
    public static string CreateService(string prefix) =>
        Derive($"{prefix}/bin/haagent", "/etc/haagent/haagent.yml", "/etc/haagent/haagent.env");

    /// <summary>Returns <c>haagent@.service</c> for programs in <c>PREFIX/bin</c>.</summary>
    public static string CreateTemplate(string prefix) =>
        MakeTemplate(Derive($"{prefix}/bin/haagent", "/etc/haagent/%i.yml", "/etc/haagent/%i.env"));

    /// <summary>Returns <c>haagent-pgbouncer.service</c>, which runs no PostgreSQL and has its own file.</summary>
    public static string CreateFollowerService(string prefix) =>
        File.ReadAllText(Path.Join(Paths.Root, "systemd/haagent-pgbouncer.service"))
            .Replace("ExecStart=/usr/bin/", $"ExecStart={prefix}/bin/", StringComparison.Ordinal);

    /// <summary>Returns <c>patroni.service</c>, with the paths of Patroni's package in that format.</summary>
    public static string CreatePatroniService(PackageFormat format) =>
        DeriveForPatroni(
            format == PackageFormat.Deb ? "/etc/patroni/config.yml" : "/etc/patroni/patroni.yml",
            "/etc/patroni_env.conf"
        );

    /// <summary>Returns <c>patroni@.service</c>, with the paths of Debian's unit.</summary>
    /// <remarks>Debian points <c>stats_temp_directory</c> of PostgreSQL 13 and 14 to the second directory.</remarks>
    public static string CreatePatroniTemplate() =>
        MakeTemplate(DeriveForPatroni("/etc/patroni/%i.yml", "/etc/patroni/env.conf"))
            .ReplaceLine("RuntimeDirectory=haagent", "RuntimeDirectory=haagent postgresql/%i.pg_stat_tmp");

    // Debian's patroni package starts its service before there is a configuration, and relies on this condition.
    private static string DeriveForPatroni(string configuration, string environment) =>
        Derive("/usr/bin/patroni", configuration, environment)
            .ReplaceLine("[Unit]", $"[Unit]\nConditionPathExists={configuration}");

    private static string MakeTemplate(string unit) =>
        unit.ReplaceLine(
                "Description=HaAgent: high availability for PostgreSQL",
                "Description=HaAgent: high availability for PostgreSQL (%i)"
            )
            .ReplaceLine("[Service]", "[Service]\nSyslogIdentifier=%N");

    private static string Derive(string program, string configuration, string environment) =>
        File.ReadAllText(Path.Join(Paths.Root, "systemd/haagent.service"))
            .ReplaceLine("EnvironmentFile=-/etc/haagent/haagent.env", $"EnvironmentFile=-{environment}")
            .ReplaceLine("ExecStart=/usr/bin/haagent /etc/haagent/haagent.yml", $"ExecStart={program} {configuration}");

    private static string ReplaceLine(this string unit, string line, string replacement)
    {
        var lines = unit.Split('\n');
        return lines.Contains(line)
            ? string.Join('\n', lines.Select(existing => existing == line ? replacement : existing))
            : throw new BuildException($"systemd/haagent.service must have the line \"{line}\".");
    }
}
