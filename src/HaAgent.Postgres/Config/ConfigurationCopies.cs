namespace HaAgent.Postgres.Config;

/// <summary>
/// Copies of the configuration files. They are kept beside the data, so that base backups contain them and lost files can be restored, and while
/// a rewind runs. Blocks on disk.
/// </summary>
/// <param name="options">For names and paths, which no reload changes.</param>
internal sealed class ConfigurationCopies(PostgresOptions options)
{
    private string AutoConf => PostgresConfFile.AutoConf(options.DataDirectory);

    /// <param name="remembered">What <see cref="Remember"/> has read.</param>
    public void Save(Dictionary<string, string> remembered)
    {
        foreach (var (path, content) in remembered)
        {
            WriteIfDifferent(Backup(Path.GetFileName(path)), content);
        }
    }

    /// <summary>Restores the copy of <c>pg_hba.conf</c> that a server has last accepted.</summary>
    /// <returns>False when there is no copy, or it is the same, or it is the file of initdb, which lets in everybody on this host.</returns>
    public bool RestoreHba()
    {
        var backup = Backup("pg_hba.conf");
        return File.Exists(backup)
            && File.ReadAllText(backup) is var content
            && PostgresConfFile.IsGenerated(content)
            && WriteIfDifferent(Path.Combine(options.ConfigDirectory, "pg_hba.conf"), content);
    }

    /// <summary>The copy of a file that somebody has deleted; null when there is none.</summary>
    public string? Find(string name) => File.Exists(Backup(name)) ? File.ReadAllText(Backup(name)) : null;

    /// <summary>
    /// After initdb: writes its files, if the configuration has a folder of its own that is empty. After a base backup: writes the copies that
    /// came with it.
    /// </summary>
    /// <returns>What was written.</returns>
    public List<string> RestoreMissing(PostgresEffectiveConfiguration configuration)
    {
        Directory.CreateDirectory(options.ConfigDirectory);
        DebianBoot.DisableForNew(options);
        var conf = Path.Combine(options.ConfigDirectory, configuration.ConfigBaseName + ".conf");
        var hasOwn = File.Exists(conf) && !PostgresConfFile.IsGenerated(File.ReadAllText(conf)); // it becomes the base file
        var written = new List<string>();
        foreach (var name in Names(configuration))
        {
            var target = Path.Combine(options.ConfigDirectory, name);
            var made = Path.Combine(options.DataDirectory, name);
            var content = Find(name)
                ?? (
                    File.Exists(made) ? File.ReadAllText(made)
                    : name == "pg_ident.conf" ? ""
                    : null
                );
            if (
                !File.Exists(target)
                && content is not null
                && !(hasOwn && name.EndsWith(".base.conf", StringComparison.Ordinal))
            )
            {
                WriteIfDifferent(target, content);
                written.Add(target);
            }
        }

        return written;
    }

    /// <summary>After a base backup: restores missing files, and disables settings that are only for the other member.</summary>
    /// <param name="warn">Told which settings do not apply any more.</param>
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
                "Settings that hold on the machine of the other member came with the copy and were commented out: "
                    + string.Join("; ", files.Select(file => $"in {file.Key} {string.Join(", ", file)}"))
                    + ". What all members are to have belongs in postgresql.parameters"
            );
        }

        foreach (var missing in CopiedSettings.MissingTlsFiles(conf, auto, configuration.Parameters(isPrimary: false)))
        {
            warn(missing);
        }

        bool HasCome(ConfSetting setting) => IsBesideData(setting.File) || restored.Contains(setting.File);
    }

    /// <summary>The content of the configuration files by path, to keep copies of them.</summary>
    public Dictionary<string, string> Remember(PostgresEffectiveConfiguration configuration) =>
        Names(configuration)
            .Select(name => Path.Combine(options.ConfigDirectory, name))
            .Where(File.Exists)
            .ToDictionary(path => path, File.ReadAllText);

    /// <summary>The same for other files that configure this member and that a rewind would replace by the leader's.</summary>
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

    /// <summary>After a rewind: restores this member's files, and keeps the ALTER SYSTEM settings of the leader that are for all members.</summary>
    public void PutBack(Dictionary<string, string> remembered)
    {
        foreach (var (path, content) in remembered)
        {
            if (path != AutoConf)
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!); // a rewind may have removed it; the path is absolute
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
    /// Creates folders such as Debian's <c>conf.d</c>. They are below <c>config_dir</c> and so are not copied. Without the folder, the line that
    /// includes it would be commented out, and files that an operator puts there later would have no effect.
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
                    $"{folder} was created and is empty: the files in the other member's folder do not come with the copy. Put those that are to hold here into it"
                );
            }
        }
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
