namespace HaAgent.Postgres.Config;

/// <summary>
/// Keeps backups of the configuration files in the data directory, so that base backups include them and lost files can
/// be restored. Also preserves the local configuration across a rewind. All methods perform blocking I/O.
/// </summary>
/// <param name="options">Supplies names and paths, which a reload never changes.</param>
internal sealed class ConfigurationCopies(PostgresOptions options)
{
    private string AutoConf => PostgresConfFile.AutoConf(options.DataDirectory);

    /// <summary>Writes the backups.</summary>
    /// <param name="remembered">The result of <see cref="Remember"/>.</param>
    public void Save(Dictionary<string, string> remembered)
    {
        foreach (var (path, content) in remembered)
        {
            WriteIfDifferent(Backup(Path.GetFileName(path)), content);
        }
    }

    /// <summary>Restores the last <c>pg_hba.conf</c> that the server accepted.</summary>
    /// <returns>
    /// False if the backup is missing, equals the current file, or was written by initdb, whose rules trust all local
    /// connections.
    /// </returns>
    public bool RestoreHba()
    {
        var backup = Backup("pg_hba.conf");
        return File.Exists(backup)
            && File.ReadAllText(backup) is var content
            && PostgresConfFile.IsGenerated(content)
            && WriteIfDifferent(Path.Combine(options.ConfigDirectory, "pg_hba.conf"), content);
    }

    /// <summary>Returns the content of a file's backup, or null if there is no backup.</summary>
    public string? Find(string name) => File.Exists(Backup(name)) ? File.ReadAllText(Backup(name)) : null;

    /// <summary>
    /// Creates missing files in the configuration directory, from the backups in a base backup or from the files that
    /// initdb wrote to the data directory.
    /// </summary>
    /// <returns>The paths of the created files.</returns>
    public List<string> RestoreMissing(PostgresEffectiveConfiguration configuration)
    {
        Directory.CreateDirectory(options.ConfigDirectory);
        DebianBoot.DisableForNew(options);
        var conf = Path.Combine(options.ConfigDirectory, configuration.ConfigBaseName + ".conf");
        // An existing file that the agent did not generate will become the base file.
        var hasOwn = File.Exists(conf) && !PostgresConfFile.IsGenerated(File.ReadAllText(conf));
        var written = new List<string>();
        foreach (var name in Names(configuration))
        {
            var target = Path.Combine(options.ConfigDirectory, name);
            var content = Find(name) ?? ReadInitialContent(name);
            var isReplacedByOperatorFile = hasOwn && name.EndsWith(".base.conf", StringComparison.Ordinal);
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
    public void TakeOverCopied(PostgresEffectiveConfiguration configuration, Action<string> warn)
    {
        var restored = RestoreMissing(configuration);
        var file = new ServerLayout(options).OperatorsFile(configuration);
        var (conf, auto) = (ConfReader.Read(file).FindAll(HasCome), ConfReader.Read(AutoConf));
        var copied = conf.Concat(auto).ToList();
        CreateIncludedFolders(copied, warn);
        var foreign = copied.FindAll(setting => CopiedSettings.IsOfOneMachine(setting, options.DataDirectory));
        CopiedSettings.CommentOut(foreign, options.DataDirectory);
        if (foreign.Count > 0)
        {
            var files = foreign.GroupBy(setting => setting.File, setting => $"{setting.Name} = '{setting.Value}'");
            warn(
                "Settings specific to the source host came with the base backup and were commented out: "
                    + string.Join("; ", files.Select(file => $"in {file.Key} {string.Join(", ", file)}"))
                    + ". Put settings for all members in postgresql.parameters"
            );
        }

        foreach (var missing in CopiedSettings.MissingTlsFiles(conf, auto, configuration.Parameters(isPrimary: false)))
        {
            warn(missing);
        }

        bool HasCome(ConfSetting setting) => IsBesideData(setting.File) || restored.Contains(setting.File);
    }

    /// <summary>Returns the content of the configuration files, keyed by path.</summary>
    public Dictionary<string, string> Remember(PostgresEffectiveConfiguration configuration) =>
        Names(configuration)
            .Select(name => Path.Combine(options.ConfigDirectory, name))
            .Where(File.Exists)
            .ToDictionary(path => path, File.ReadAllText);

    /// <summary>
    /// Like <see cref="Remember"/>, but also reads included files and <c>postgresql.auto.conf</c>, which a rewind would
    /// replace with the leader's versions.
    /// </summary>
    public Dictionary<string, string> RememberForRewind(PostgresEffectiveConfiguration configuration)
    {
        var remembered = Remember(configuration);
        foreach (
            var setting in ConfReader
                .Read(new ServerLayout(options).OperatorsFile(configuration))
                .Concat(ConfReader.Read(AutoConf))
        )
        {
            if (IsBesideData(setting.File))
            {
                remembered.TryAdd(setting.File, File.ReadAllText(setting.File));
            }
        }

        return remembered;
    }

    /// <summary>
    /// Restores this member's files after a rewind. The leader's ALTER SYSTEM settings are kept, except for paths and
    /// addresses.
    /// </summary>
    public void PutBack(Dictionary<string, string> remembered)
    {
        foreach (var (path, content) in remembered)
        {
            if (path != AutoConf)
            {
                // The rewind may have removed the directory.
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                WriteIfDifferent(path, content);
            }
        }

        var own = remembered.GetValueOrDefault(AutoConf) ?? "";
        if (File.Exists(AutoConf) && File.ReadAllText(AutoConf) != own)
        {
            CopiedSettings.CommentOut(
                ConfReader.Read(AutoConf).Where(CopiedSettings.NamesAPlace),
                options.DataDirectory
            );
            WriteIfDifferent(
                AutoConf,
                File.ReadAllText(AutoConf)
                    + string.Concat(
                        ConfReader
                            .Parse(AutoConf, own)
                            .Where(CopiedSettings.NamesAPlace)
                            .Select(setting => $"{setting.Name} = {PostgresConfFile.Quoted(setting.Value)}\n")
                    )
            );
        }
    }

    /// <summary>
    /// Creates included directories such as Debian's <c>conf.d</c>, which are below <c>config_dir</c> and therefore not
    /// part of a base backup. Otherwise the include directive would be commented out, and files added later would have
    /// no effect.
    /// </summary>
    private void CreateIncludedFolders(List<ConfSetting> copied, Action<string> warn)
    {
        foreach (var include in copied.Where(setting => setting.Name == "include_dir" && setting.IsBrokenInclude()))
        {
            var folder = ConfReader.Target(include);
            if (
                !Path.IsPathRooted(include.Value)
                && folder.StartsWith(options.ConfigDirectory + "/", StringComparison.Ordinal)
            )
            {
                Directory.CreateDirectory(folder);
                warn(
                    $"{folder} was created and is empty: a base backup does not contain the files of this directory. "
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

    private static IEnumerable<string> Names(PostgresEffectiveConfiguration configuration) =>
        [
            configuration.ConfigBaseName + ".conf",
            configuration.ConfigBaseName + ".base.conf",
            "pg_hba.conf",
            "pg_ident.conf",
        ];

    private string Backup(string name) => Path.Combine(options.DataDirectory, name + ".backup");

    private bool IsBesideData(string path) => path.StartsWith(options.DataDirectory + "/", StringComparison.Ordinal);

    private bool WriteIfDifferent(string path, string content) =>
        AtomicFile.WriteConfiguration(path, content, options.DataDirectory);
}
