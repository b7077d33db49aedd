using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Config;

/// <param name="Follow">For a standby: whom to stream from.</param>
/// <param name="KeepsHba"><c>pg_hba.conf</c> stays as it is: PostgreSQL has refused what is configured.</param>
internal sealed record FilePlan(
    PostgresEffectiveConfiguration Configuration,
    ServerParameters Parameters,
    PostgresVersion Version,
    bool IsPrimary,
    WalSource? Follow,
    bool KeepsHba = false
)
{
    public bool LeadsStandbyCluster => Follow?.Remote is not null;
}

/// <summary>Writes the server's files according to the configuration. Blocks on disk.</summary>
/// <param name="options">For names and paths, which no reload changes.</param>
/// <param name="copies">Of files that may have been lost.</param>
/// <param name="commitNames">A value that changes without the rest of the configuration.</param>
internal sealed class ServerFiles(PostgresOptions options, ConfigurationCopies copies, CommitNamesSetting commitNames)
{
    private const string RecoverySignal = "recovery.signal";

    /// <summary>Writes what differs; true when anything did.</summary>
    /// <param name="warn">Told what was left out.</param>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public bool Write(FilePlan plan, Action<string> warn)
    {
        lock (commitNames.Gate)
        {
            return WriteAll(plan, warn);
        }
    }

    /// <summary>Writes or removes the signal files that decide how the next start goes.</summary>
    public void WriteSignals(bool asPrimary)
    {
        File.Delete(Path.Combine(options.DataDirectory, RecoverySignal));
        var standby = Path.Combine(options.DataDirectory, DataDirectoryReader.StandbySignal);
        if (asPrimary)
        {
            File.Delete(standby);
            UnixFile.SynchronizeDirectory(options.DataDirectory);
        }
        else if (!File.Exists(standby))
        {
            AtomicFile.Write(standby, "", AtomicFile.ModeFor(standby, options.DataDirectory));
        }
    }

    /// <summary>The arguments that start a postmaster on these files.</summary>
    /// <remarks>
    /// <c>-D</c> alone only says where the configuration file is. With <c>--data-directory</c> no file can select another server's data, not
    /// even a file that is changed at this moment.
    /// </remarks>
    public List<string> CommandLine(FilePlan plan) =>
        [
            "-D",
            options.DataDirectory,
            "--data-directory=" + options.DataDirectory,
            "--config-file=" + ConfPath(plan.Configuration),
            .. plan.Parameters.CommandLine(),
        ];

    public string ConfPath(PostgresEffectiveConfiguration configuration) =>
        Path.Combine(options.ConfigDirectory, configuration.ConfigBaseName + ".conf");

    /// <summary>Lines to add to the pg_hba.conf that initdb made, when nothing else says what it should hold.</summary>
    public void AppendBootstrapHba(PostgresEffectiveConfiguration configuration)
    {
        if (
            options.BootstrapHba.IsEmpty
            || configuration.HbaLines(isPrimary: true) is not null
            || configuration.Parameters(isPrimary: true).ContainsKey("hba_file")
        )
        {
            return;
        }

        var path = Path.Combine(options.ConfigDirectory, "pg_hba.conf");
        var present = File.Exists(path) ? File.ReadAllText(path) : "";
        WriteIfDifferent(path, present + string.Concat(options.BootstrapHba.Select(line => line + "\n")));
    }

    private bool WriteAll(FilePlan plan, Action<string> warn)
    {
        var configuration = plan.Configuration;
        var parameters = new SortedDictionary<string, string>(plan.Parameters.Values, StringComparer.OrdinalIgnoreCase);
        var (hbaLines, identLines) = (
            configuration.HbaLines(plan.IsPrimary, plan.LeadsStandbyCluster),
            configuration.IdentLines(plan.IsPrimary, plan.LeadsStandbyCluster)
        );
        var ownHba = OwnFile(parameters, "hba_file", "pg_hba", hbaLines, warn);
        var ownIdent = OwnFile(parameters, "ident_file", "pg_ident", identLines, warn);
        commitNames.AddTo(parameters, ConfPath(configuration));
        var recovery = plan.IsPrimary ? null : RecoverySettings(plan, warn);
        var include = PrepareBase(configuration, warn);
        if (options.ConfigDirectory != options.DataDirectory || NamesDataDirectory(include))
        {
            parameters["data_directory"] = options.DataDirectory; // other tools find it there, such as pg_rewind and Debian's pg_lsclusters
        }

        var changed = WriteIfDifferent(
            ConfPath(configuration),
            PostgresConfFile.Render(include, parameters, recovery),
            like: Path.GetFullPath(include, options.ConfigDirectory)
        );
        changed |= !plan.KeepsHba && WriteLines(ownHba, hbaLines);
        changed |= WriteLines(ownIdent, identLines);
        return changed | CleanAutoConf();
    }

    /// <summary>
    /// Whether the operator's file names the data directory. It may name it differently than the command line, for example through a link.
    /// PostgreSQL would report that as a change that needs a restart, unless our file repeats the words of the command line after it.
    /// </summary>
    /// <remarks>
    /// Otherwise our file does not name it. If somebody copies a data directory and starts the copy by hand, it would start the original server.
    /// </remarks>
    private bool NamesDataDirectory(string include) =>
        ConfReader.Read(Path.GetFullPath(include, options.ConfigDirectory)).InForce("data_directory") is not null;

    private SortedDictionary<string, string> RecoverySettings(FilePlan plan, Action<string> warn)
    {
        string? connInfo = null;
        var credentials = plan.Configuration.Local.Replication;
        if (plan.Follow?.ConnectionFor(credentials, plan.Configuration.Database, plan.Version) is { } keys)
        {
            PassFile.Write(options.PassFile, plan.Follow.Hosts, credentials);
            keys["application_name"] = options.Name;
            if (plan.Configuration.KrbServiceName is { } service)
            {
                keys["krbsrvname"] = service;
            }

            if (credentials.Password is not null)
            {
                keys["passfile"] = options.PassFile;
            }

            connInfo = ConnInfo.Render(keys);
        }

        var slot = plan.Configuration.UseSlots
            ? plan.Follow?.Slot(own: new Core.Model.NodeName(options.Name).SlotName())
            : null;
        var settings = RecoveryParameters.ForStandby(plan.Parameters.Recovery, connInfo, slot, plan.Version);
        foreach (
            var name in settings.Keys.Where(name => settings[name].Contains('\0', StringComparison.Ordinal)).ToList()
        )
        {
            warn($"Removing recovery parameter={name}: its value holds a zero byte");
            settings.Remove(name);
        }

        return settings;
    }

    /// <summary>
    /// What the generated file includes; the original file becomes the base file when this is the first time.
    /// </summary>
    private string PrepareBase(PostgresEffectiveConfiguration configuration, Action<string> warn)
    {
        if (configuration.CustomConf is { } custom)
        {
            return custom;
        }

        var name = configuration.ConfigBaseName + ".base.conf";
        var path = Path.Combine(options.ConfigDirectory, name);
        if (!File.Exists(path))
        {
            var conf = ConfPath(configuration);
            if (File.Exists(conf) && !PostgresConfFile.IsGenerated(File.ReadAllText(conf)))
            {
                File.Move(conf, path);
                UnixFile.SynchronizeDirectory(options.ConfigDirectory);
            }
            else
            {
                var copy = copies.Find(name);
                warn(
                    copy is null
                        ? $"{path} is missing, and there is no copy of it: PostgreSQL takes its defaults for whatever it held"
                        : $"{path} was missing and is restored from the copy in {options.DataDirectory}"
                );
                WriteIfDifferent(path, copy ?? "");
            }
        }

        return name;
    }

    /// <summary>The path of a file that the agent writes; null when the parameter points elsewhere.</summary>
    private string? OwnFile(
        SortedDictionary<string, string> parameters,
        string parameter,
        string name,
        List<string>? lines,
        Action<string> warn
    )
    {
        var own = Path.Combine(options.ConfigDirectory, name + ".conf");
        if (parameters.TryGetValue(parameter, out var configured) && configured.Length > 0)
        {
            var full = Path.GetFullPath(configured, options.ConfigDirectory);
            if (full == own || lines is null || File.Exists(full))
            {
                parameters[parameter] = full;
                return full == own ? own : null;
            }

            warn(
                $"postgresql.parameters.{parameter} = '{configured}': {full} does not exist. PostgreSQL gets the lines of postgresql.{name} instead"
            );
        }

        parameters[parameter] = own;
        return own;
    }

    private bool WriteLines(string? path, List<string>? lines) =>
        path is not null && lines is not null && WriteIfDifferent(path, PostgresConfFile.RenderLines(lines));

    /// <summary>ALTER SYSTEM overrides postgresql.conf, so a recovery setting there would decide which server to follow.</summary>
    private bool CleanAutoConf()
    {
        var path = PostgresConfFile.AutoConf(options.DataDirectory);
        return File.Exists(path)
            && PostgresConfFile.WithoutRecoverySettings(File.ReadAllText(path)) is { } cleaned
            && WriteIfDifferent(path, cleaned);
    }

    private bool WriteIfDifferent(string path, string content, string? like = null) =>
        AtomicFile.WriteConfiguration(path, content, options.DataDirectory, like);
}
