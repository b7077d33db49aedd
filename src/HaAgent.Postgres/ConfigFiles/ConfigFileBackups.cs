using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.ConfigFiles;

/// <summary>
/// Keeps backups of the configuration files in the data directory, so that base backups include them and lost files can
/// be restored. Also preserves the local configuration across a rewind. All methods perform blocking I/O.
/// </summary>
/// <param name="options">Supplies names and paths, which a reload never changes.</param>
internal sealed class ConfigFileBackups(PostgresOptions options)
{
    private string AutoConfPath => PostgresConfFile.GetAutoConfPath(options.DataDirectory);

    /// <summary>Writes the backups.</summary>
    /// <param name="contents">The result of <see cref="ReadCurrentFiles"/>.</param>
    public void Save(Dictionary<string, string> contents)
    {
        foreach (var (path, content) in contents)
        {
            WriteIfDifferent(GetBackupPath(Path.GetFileName(path)), content);
        }
    }

    /// <summary>Restores the last <c>pg_hba.conf</c> that the server accepted.</summary>
    /// <returns>
    /// False if the backup is missing, equals the current file, or was written by initdb, whose rules trust all local
    /// connections.
    /// </returns>
    public bool RestoreHba()
    {
        var backup = GetBackupPath("pg_hba.conf");
        return File.Exists(backup)
            && File.ReadAllText(backup) is var content
            && PostgresConfFile.IsGenerated(content)
            && WriteIfDifferent(Path.Combine(options.ConfigDirectory, "pg_hba.conf"), content);
    }

    /// <summary>Returns the content of a file's backup, or null if there is no backup.</summary>
    public string? ReadBackup(string name) =>
        File.Exists(GetBackupPath(name)) ? File.ReadAllText(GetBackupPath(name)) : null;

    /// <summary>
    /// Creates missing files in the configuration directory, from the backups in a base backup or from the files that
    /// initdb wrote to the data directory.
    /// </summary>
    /// <returns>The paths of the created files.</returns>
    public List<string> RestoreMissing(PostgresEffectiveConfiguration configuration)
    {
        Directory.CreateDirectory(options.ConfigDirectory);
        DebianAutostart.DisableForNewCluster(options);
        var conf = Path.Combine(options.ConfigDirectory, configuration.ConfigBaseName + ".conf");
        // An existing file that the agent did not generate will become the base file.
        var hasOperatorFile = File.Exists(conf) && !PostgresConfFile.IsGenerated(File.ReadAllText(conf));
        var written = new List<string>();
        foreach (var name in GetFileNames(configuration))
        {
            var target = Path.Combine(options.ConfigDirectory, name);
            var content = ReadBackup(name) ?? ReadInitialContent(name);
            var isReplacedByOperatorFile = hasOperatorFile && name.EndsWith(".base.conf", StringComparison.Ordinal);
            if (!File.Exists(target) && content is not null && !isReplacedByOperatorFile)
            {
                WriteIfDifferent(target, content);
                written.Add(target);
            }
        }

        return written;
    }

    /// <summary>
    /// Restores missing files after a base backup, and comments out settings that apply only to the source host.
    /// </summary>
    /// <param name="warn">Receives a message about the settings that no longer apply.</param>
    public void AdaptAfterBaseBackup(PostgresEffectiveConfiguration configuration, Action<string> warn)
    {
        var restored = RestoreMissing(configuration);
        var file = new ConfigLayoutValidator(options).GetBaseFilePath(configuration);
        var (conf, auto) = (ConfReader.Read(file).FindAll(IsFromBaseBackup), ConfReader.Read(AutoConfPath));
        var copied = conf.Concat(auto).ToList();
        CreateIncludedDirectories(copied, warn);
        var hostSpecific = copied.FindAll(setting => CopiedSettings.IsHostSpecific(setting, options.DataDirectory));
        CopiedSettings.CommentOut(hostSpecific, options.DataDirectory);
        if (hostSpecific.Count > 0)
        {
            var files = hostSpecific.GroupBy(setting => setting.File, setting => $"{setting.Name} = '{setting.Value}'");
            warn(
                "Settings specific to the source host came with the base backup and were commented out: "
                    + string.Join("; ", files.Select(file => $"in {file.Key} {string.Join(", ", file)}"))
                    + ". Put settings for all members in postgresql.parameters"
            );
        }

        foreach (
            var missing in CopiedSettings.DescribeMissingTlsFiles(
                conf,
                auto,
                configuration.GetParameters(isPrimary: false)
            )
        )
        {
            warn(missing);
        }

        bool IsFromBaseBackup(ConfSetting setting) =>
            IsInDataDirectory(setting.File) || restored.Contains(setting.File);
    }

    /// <summary>Returns the content of the configuration files, keyed by path.</summary>
    public Dictionary<string, string> ReadCurrentFiles(PostgresEffectiveConfiguration configuration) =>
        GetFileNames(configuration)
            .Select(name => Path.Combine(options.ConfigDirectory, name))
            .Where(File.Exists)
            .ToDictionary(path => path, File.ReadAllText);

    /// <summary>
    /// Like <see cref="ReadCurrentFiles"/>, but also reads included files and <c>postgresql.auto.conf</c>, which a
    /// rewind would replace with the leader's versions.
    /// </summary>
    public Dictionary<string, string> ReadFilesBeforeRewind(PostgresEffectiveConfiguration configuration)
    {
        var contents = ReadCurrentFiles(configuration);
        foreach (
            var setting in ConfReader
                .Read(new ConfigLayoutValidator(options).GetBaseFilePath(configuration))
                .Concat(ConfReader.Read(AutoConfPath))
        )
        {
            if (IsInDataDirectory(setting.File))
            {
                contents.TryAdd(setting.File, File.ReadAllText(setting.File));
            }
        }

        return contents;
    }

    /// <summary>
    /// Restores this member's files after a rewind. The leader's ALTER SYSTEM settings are kept, except for paths and
    /// addresses.
    /// </summary>
    public void RestoreAfterRewind(Dictionary<string, string> contents)
    {
        foreach (var (path, content) in contents)
        {
            if (path != AutoConfPath)
            {
                // The rewind may have removed the directory.
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                WriteIfDifferent(path, content);
            }
        }

        var localAutoConf = contents.GetValueOrDefault(AutoConfPath) ?? "";
        if (File.Exists(AutoConfPath) && File.ReadAllText(AutoConfPath) != localAutoConf)
        {
            CopiedSettings.CommentOut(
                ConfReader.Read(AutoConfPath).Where(CopiedSettings.IsPathOrAddress),
                options.DataDirectory
            );
            WriteIfDifferent(
                AutoConfPath,
                File.ReadAllText(AutoConfPath)
                    + string.Concat(
                        ConfReader
                            .Parse(AutoConfPath, localAutoConf)
                            .Where(CopiedSettings.IsPathOrAddress)
                            .Select(setting => $"{setting.Name} = {PostgresConfFile.Quote(setting.Value)}\n")
                    )
            );
        }
    }

    /// <summary>
    /// Creates included directories such as Debian's <c>conf.d</c>, which are below <c>config_dir</c> and therefore not
    /// part of a base backup. Otherwise the include directive would be commented out, and files added later would have
    /// no effect.
    /// </summary>
    private void CreateIncludedDirectories(List<ConfSetting> copied, Action<string> warn)
    {
        foreach (var include in copied.Where(setting => setting.Name == "include_dir" && setting.IsBrokenInclude()))
        {
            var directory = ConfReader.GetIncludePath(include);
            if (
                !Path.IsPathRooted(include.Value)
                && directory.StartsWith(options.ConfigDirectory + "/", StringComparison.Ordinal)
            )
            {
                Directory.CreateDirectory(directory);
                warn(
                    $"{directory} was created and is empty: a base backup does not contain the files of this directory. "
                        + "Copy the files that this member needs into it"
                );
            }
        }
    }

    private string? ReadInitialContent(string name)
    {
        var path = Path.Combine(options.DataDirectory, name);
        if (File.Exists(path))
        {
            return File.ReadAllText(path);
        }

        return name == "pg_ident.conf" ? "" : null;
    }

    private static IEnumerable<string> GetFileNames(PostgresEffectiveConfiguration configuration) =>
        [
            configuration.ConfigBaseName + ".conf",
            configuration.ConfigBaseName + ".base.conf",
            "pg_hba.conf",
            "pg_ident.conf",
        ];

    private string GetBackupPath(string name) => Path.Combine(options.DataDirectory, name + ".backup");

    private bool IsInDataDirectory(string path) =>
        path.StartsWith(options.DataDirectory + "/", StringComparison.Ordinal);

    private bool WriteIfDifferent(string path, string content) =>
        AtomicFile.WriteConfiguration(path, content, options.DataDirectory);
}
