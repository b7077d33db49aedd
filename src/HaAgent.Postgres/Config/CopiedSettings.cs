using HaAgent.Core.Settings;

namespace HaAgent.Postgres.Config;

/// <summary>
/// Settings that are right for one machine only, in files that a base backup or a rewind has copied from another member. They are commented out.
/// </summary>
/// <remarks>
/// Otherwise <c>data_directory</c> would start the wrong server, <c>hba_file</c> would let in other clients than configured, and an
/// <c>include_dir</c> that is missing here would prevent the start. All other settings stay, because they belong to the cluster.
/// </remarks>
internal static class CopiedSettings
{
    public static readonly string[] TlsFiles = ["ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file"];

    private const string Mark = "# (of the member that this was copied from) ";

    /// <summary>The agent sets the addresses and the places of files itself.</summary>
    private static readonly string[] Always =
    [
        "data_directory",
        "config_file",
        "hba_file",
        "ident_file",
        "external_pid_file",
        "listen_addresses",
        "port",
    ];

    /// <summary>Names a place on this machine, which may be missing.</summary>
    public static bool NamesAPlace(ConfSetting setting) =>
        Array.IndexOf(Always, setting.Name) >= 0 || setting.Name == SocketDirectories.Parameter;

    /// <summary>Is right only on the machine for which it was written.</summary>
    /// <param name="dataDirectory">A relative socket directory lies below it.</param>
    public static bool IsOfOneMachine(ConfSetting setting, string dataDirectory) =>
        Array.IndexOf(Always, setting.Name) >= 0
        || setting.IsBrokenInclude()
        || (
            setting.Name == SocketDirectories.Parameter
            && SocketDirectories
                .Split(setting.Value)
                .Any(folder => folder[0] != '@' && !UnixFile.IsWritable(Path.GetFullPath(folder, dataDirectory)))
        );

    /// <summary>
    /// Certificates outside of the data directory are not copied, and PostgreSQL does not start without them. But a server without TLS would be
    /// useless if clients demand it. So the settings stay, and the log tells the operator.
    /// </summary>
    /// <param name="conf">Of <c>postgresql.base.conf</c> and what it includes.</param>
    /// <param name="auto">Of <c>postgresql.auto.conf</c>, which is above all others.</param>
    /// <param name="parameters">What the agent sets, above <paramref name="conf"/>.</param>
    /// <returns>A sentence for each that is missing.</returns>
    public static IEnumerable<string> MissingTlsFiles(
        IReadOnlyCollection<ConfSetting> conf,
        IReadOnlyCollection<ConfSetting> auto,
        IReadOnlyDictionary<string, string> parameters
    )
    {
        if (
            ValueParsers.Bool(
                auto.InForce("ssl")?.Value ?? parameters.GetValueOrDefault("ssl") ?? conf.InForce("ssl")?.Value
            ) != true
        )
        {
            return [];
        }

        return TlsFiles
            .Select(name => auto.InForce(name) ?? (parameters.ContainsKey(name) ? null : conf.InForce(name)))
            .OfType<ConfSetting>()
            .Where(setting => setting.Value.StartsWith('/') && !File.Exists(setting.Value))
            .Select(setting =>
                $"{setting.Place} came from the other member and sets {setting.Name} = '{setting.Value}', which this user cannot find here. PostgreSQL "
                + $"does not start without it: put the file there, or set postgresql.parameters.{setting.Name} in this member's own file"
            );
    }

    /// <summary>Comments the lines out, each in its file.</summary>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public static void CommentOut(IEnumerable<ConfSetting> settings, string dataDirectory)
    {
        foreach (var file in settings.GroupBy(setting => setting.File))
        {
            var lines = File.ReadAllText(file.Key).Split('\n');
            foreach (var setting in file)
            {
                lines[setting.Line - 1] = Mark + lines[setting.Line - 1].TrimStart();
            }

            AtomicFile.WriteConfiguration(file.Key, string.Join('\n', lines), dataDirectory);
        }
    }
}
