using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Text;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Configuration.Files;

/// <summary>Writes the server's configuration and signal files. All methods perform blocking I/O.</summary>
/// <param name="options">Supplies names and paths, which a reload never changes.</param>
/// <param name="backups">Used to restore lost files.</param>
/// <param name="syncStandbyNames">
/// Supplies <c>synchronous_standby_names</c>, which changes independently of the configuration.
/// </param>
internal sealed class ServerFiles(
    PostgresOptions options,
    ConfigFileBackups backups,
    SyncStandbyNamesSetting syncStandbyNames,
    WrittenFiles written
)
{
    private const string RecoverySignal = "recovery.signal";

    /// <summary>Writes each configuration file whose current content differs from the plan.</summary>
    /// <param name="warn">Receives a warning for each ignored setting and each missing file.</param>
    /// <returns>True if any file was written.</returns>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public bool Write(FilePlan plan, Action<string> warn)
    {
        lock (syncStandbyNames.WriteLock)
        {
            return WriteAll(plan, warn);
        }
    }

    /// <summary>
    /// Creates or removes the signal files that determine whether the server starts as a primary or a standby.
    /// </summary>
    public void WriteSignalFiles(bool asPrimary)
    {
        File.Delete(Path.Combine(options.DataDirectory, RecoverySignal));
        var standbySignalPath = Path.Combine(options.DataDirectory, DataDirectoryReader.StandbySignal);
        if (asPrimary)
        {
            File.Delete(standbySignalPath);
            UnixFileSystem.FsyncDirectory(options.DataDirectory);
            return;
        }

        written.Contents[standbySignalPath] = null;
        if (!File.Exists(standbySignalPath))
        {
            AtomicFile.WriteData(standbySignalPath, "", options.DataDirectory);
        }
    }

    /// <summary>Returns the arguments for starting a postmaster with the files of <paramref name="plan"/>.</summary>
    /// <remarks>
    /// <c>-D</c> is not enough, because the configuration file could set another <c>data_directory</c>.
    /// <c>--data-directory</c> overrides every file, so not even a concurrent edit can select another server's data.
    /// </remarks>
    public List<string> BuildCommandLine(FilePlan plan) =>
        [
            "-D",
            options.DataDirectory,
            "--data-directory=" + options.DataDirectory,
            "--config-file=" + plan.Configuration.ConfPath,
            .. plan.Parameters.BuildCommandLine(),
            .. plan.FallbackArguments,
        ];

    /// <summary>
    /// Appends <c>bootstrap.pg_hba</c> to a <c>pg_hba.conf</c> that the operator or a backup has supplied, unless
    /// <c>postgresql.pg_hba</c> or <c>hba_file</c> is set.
    /// </summary>
    public void AppendBootstrapHba(PostgresEffectiveConfiguration configuration)
    {
        if (
            options.BootstrapHba.IsEmpty
            || configuration.GetHbaLines(isPrimary: true) is not null
            || configuration.GetParameters(isPrimary: true).ContainsKey("hba_file")
        )
        {
            return;
        }

        var path = Path.Combine(options.ConfigDirectory, "pg_hba.conf");
        var existingContent = File.Exists(path) ? LosslessText.ReadFile(path) : "";
        WriteIfDifferent(path, existingContent + string.Concat(options.BootstrapHba.Select(line => line + "\n")));
    }

    private bool WriteAll(FilePlan plan, Action<string> warn)
    {
        var previousPasswords = written.Contents.GetValueOrDefault(options.PassFile);
        written.Contents.Clear();
        var configuration = plan.Configuration;
        backups.CompleteSeededFiles(configuration, warn);
        var parameters = new SortedDictionary<string, string>(plan.Parameters.Values, StringComparer.OrdinalIgnoreCase);
        if (PostgresVersion.OfDataDirectory(options.DataDirectory).Has(PostgresCapability.OptionalWaitEvents))
        {
            // Only the wait events show that commits wait for the synchronous standbys.
            parameters["track_activities"] = "on";
        }

        var hbaLines = configuration.GetHbaLines(plan.IsPrimary, plan.IsStandbyLeader);
        var identLines = GetIdentLines(plan, isHbaManaged: hbaLines is not null);
        var managedHbaPath = ResolveManagedFile(parameters, "hba_file", "pg_hba", hbaLines, warn);
        var managedIdentPath = ResolveManagedFile(parameters, "ident_file", "pg_ident", identLines, warn);
        var hostsLines = configuration.GetHostsLines(plan.IsPrimary, plan.IsStandbyLeader);
        var managedHostsPath =
            hostsLines is not null && plan.Version.Has(PostgresCapability.HostsFile)
                ? ResolveManagedFile(parameters, "hosts_file", "pg_hosts", hostsLines, warn)
                : null;
        syncStandbyNames.AddTo(parameters, configuration.ConfPath);
        syncStandbyNames.AddSlotsTo(parameters, warn);
        var recovery = plan.IsPrimary ? null : BuildRecoverySettings(plan, previousPasswords, warn);
        var include = PrepareBaseFile(configuration, warn);
        if (plan.IsPrimary && plan.IsForReload)
        {
            KeepEmptyRecoveryTargets(configuration.ConfPath, parameters);
        }

        if (configuration.IsArchivingSuspended && ReadIncluded(include, "archive_library") is not null)
        {
            parameters["archive_library"] = "";
        }

        // A standby cluster follows the timelines of its source, of which its DCS has no record.
        if (recovery is not null && !configuration.IsStandbyCluster)
        {
            RestrictArchiveAccess(plan, recovery, include);
        }

        if (options.ConfigDirectory != options.DataDirectory || IncludeSetsDataDirectory(include))
        {
            // Tools such as pg_rewind and Debian's pg_lsclusters read the data directory from this file.
            parameters["data_directory"] = options.DataDirectory;
        }

        var changed = WriteGenerated(
            configuration.ConfPath,
            PostgresConfFile.Render(include, parameters, recovery),
            modeTemplate: Path.GetFullPath(include, options.ConfigDirectory)
        );
        changed |= !plan.KeepsHba && WriteLines(managedHbaPath, hbaLines);
        changed |= WriteLines(managedIdentPath, identLines);
        changed |= WriteLines(managedHostsPath, hostsLines);
        return changed | RemoveOverridesFromAutoConf(configuration);
    }

    /// <summary>Returns the configured lines, with the map on which the rules of a new cluster may depend.</summary>
    private List<string>? GetIdentLines(FilePlan plan, bool isHbaManaged)
    {
        var lines = plan.Configuration.GetIdentLines(plan.IsPrimary, plan.IsStandbyLeader);
        return lines is not null && !isHbaManaged && InitialHba.FindIdentLine(options) is { } map
            ? [.. lines, map]
            : lines;
    }

    /// <summary>
    /// Keeps the settings with which a promoted server was started, and which have no effect on a primary. If they were
    /// removed, PostgreSQL would log at each reload that the file "contains errors".
    /// </summary>
    private static void KeepEmptyRecoveryTargets(string confPath, SortedDictionary<string, string> parameters)
    {
        var present = ConfReader
            .Parse(confPath, OptionalRead.Text(confPath) ?? "")
            .Select(setting => KeyValuePair.Create(setting.Name, setting.Value));
        foreach (var (name, value) in RecoveryParameters.NoTarget.Intersect(present))
        {
            parameters[name] = value;
        }
    }

    /// <summary>Returns whether the operator's included file sets <c>data_directory</c>.</summary>
    /// <remarks>
    /// If it does, the generated file must override the value with the path from the command line. The included file
    /// might spell the path differently, for example through a symbolic link, and PostgreSQL would then report a
    /// pending restart.
    /// <para>
    /// The generated file omits <c>data_directory</c> where possible. If the generated file set it, a server started
    /// from a manual copy of the data directory would use the original directory.
    /// </para>
    /// </remarks>
    private bool IncludeSetsDataDirectory(string include) => ReadIncluded(include, "data_directory") is not null;

    private void RestrictArchiveAccess(FilePlan plan, SortedDictionary<string, string> recovery, string include)
    {
        if (plan.Configuration.IsArchivingSuspended)
        {
            recovery["archive_cleanup_command"] = "";

            // A copy needs the source's WAL until its first promotion. After that, both may use the same timeline IDs.
            if (!plan.IsNewCluster)
            {
                recovery["restore_command"] = "";
            }
        }

        var command = recovery.GetValueOrDefault("restore_command") ?? ReadIncluded(include, "restore_command");
        if (!string.IsNullOrEmpty(command))
        {
            recovery["restore_command"] = HistoryFilter.Add(command);
        }
    }

    private string? ReadIncluded(string include, string parameter) =>
        ConfReader.Read(Path.GetFullPath(include, options.ConfigDirectory)).FindEffective(parameter)?.Value;

    private SortedDictionary<string, string> BuildRecoverySettings(
        FilePlan plan,
        string? previousPasswords,
        Action<string> warn
    )
    {
        string? connInfo = null;
        var credentials = plan.Configuration.ReplicationUser;
        if (plan.Source?.BuildConnInfo(credentials, plan.Configuration.Database, plan.Version) is { } connectionOptions)
        {
            connectionOptions["application_name"] = plan.ApplicationName ?? options.Name;
            if (credentials.Password is not null)
            {
                WritePassFile(
                    string.Concat(plan.Source.Hosts.Select(host => PassFile.Render(host, credentials))),
                    previousPasswords
                );
                connectionOptions["passfile"] = options.PassFile;
            }

            connInfo = ConnInfo.Render(connectionOptions);
        }

        var slot = plan.Configuration.UseSlots
            ? plan.Source?.GetSlotName(memberSlot: new NodeName(options.Name).ToSlotName())
            : null;
        var settings = RecoveryParameters.BuildForStandby(plan.Parameters.Recovery, connInfo, slot, plan.Version);
        foreach (
            var name in settings.Keys.Where(name => settings[name].Contains('\0', StringComparison.Ordinal)).ToList()
        )
        {
            warn($"Removing recovery parameter={name}: its value contains a zero byte");
            settings.Remove(name);
        }

        return settings;
    }

    /// <summary>New content replaces the whole file, so that no former password remains in it.</summary>
    private void WritePassFile(string content, string? previousContent)
    {
        if (content == previousContent)
        {
            PassFile.Repair(options.PassFile, content);
        }
        else
        {
            PassFile.Write(options.PassFile, content);
        }

        written.Contents[options.PassFile] = content;
    }

    /// <summary>
    /// Returns the name of the base file, which the generated <c>postgresql.conf</c> includes. Unless
    /// <c>custom_conf</c> is set, a missing base file is created by renaming the original <c>postgresql.conf</c>. If
    /// there is no original, the base file is restored from its backup or created empty.
    /// </summary>
    private string PrepareBaseFile(PostgresEffectiveConfiguration configuration, Action<string> warn)
    {
        if (configuration.CustomConf is { } custom)
        {
            return custom;
        }

        var name = configuration.ConfigBaseName + ".base.conf";
        var path = Path.Combine(options.ConfigDirectory, name);
        if (!File.Exists(path))
        {
            var conf = configuration.ConfPath;
            if (File.Exists(conf) && !PostgresConfFile.IsGenerated(LosslessText.ReadFile(conf)))
            {
                File.Move(conf, path);
                UnixFileSystem.FsyncDirectory(options.ConfigDirectory);
            }
            else
            {
                var backup = backups.ReadBackup(name);
                warn(
                    backup is null
                        ? $"{path} is missing, and there is no backup of it: PostgreSQL uses the defaults for its settings"
                        : $"{path} was missing and is restored from the backup in {options.DataDirectory}"
                );
                WriteIfDifferent(path, backup ?? "");
            }
        }

        written.Contents[path] = null;
        return name;
    }

    /// <summary>Sets a parameter such as <c>hba_file</c> in <paramref name="parameters"/>.</summary>
    /// <returns>
    /// The path of the file that the agent writes, or null if the parameter points to a file that the operator manages.
    /// </returns>
    private string? ResolveManagedFile(
        SortedDictionary<string, string> parameters,
        string parameter,
        string name,
        List<string>? lines,
        Action<string> warn
    )
    {
        var managedPath = Path.Combine(options.ConfigDirectory, name + ".conf");
        if (parameters.TryGetValue(parameter, out var configured) && configured.Length > 0)
        {
            var fullPath = Path.GetFullPath(configured, options.ConfigDirectory);
            if (fullPath == managedPath || lines is null || File.Exists(fullPath))
            {
                parameters[parameter] = fullPath;
                return fullPath == managedPath ? managedPath : null;
            }

            warn(
                $"postgresql.parameters.{parameter} = '{configured}': {fullPath} does not exist. Using postgresql.{name} instead"
            );
        }

        parameters[parameter] = managedPath;
        return managedPath;
    }

    private bool WriteLines(string? path, List<string>? lines) =>
        path is not null && lines is not null && WriteGenerated(path, PostgresConfFile.RenderLines(lines));

    private bool WriteGenerated(string path, string content, string? modeTemplate = null)
    {
        var changed = WriteIfDifferent(path, content, modeTemplate);
        written.Contents[path] = content;
        return changed;
    }

    /// <summary>
    /// Removes recovery settings from <c>postgresql.auto.conf</c>, where they would override the agent's choice of
    /// upstream server. Also removes the settings that would override a suspension of archiving.
    /// </summary>
    private bool RemoveOverridesFromAutoConf(PostgresEffectiveConfiguration configuration)
    {
        var path = PostgresConfFile.GetAutoConfPath(options.DataDirectory);
        return File.Exists(path)
            && PostgresConfFile.RemoveSettings(LosslessText.ReadFile(path), IsOverride) is { } cleaned
            && WriteIfDifferent(path, cleaned);

        bool IsOverride(string name) =>
            RecoveryParameters.Contains(name)
            || (configuration.IsArchivingSuspended && name is "archive_command" or "archive_library");
    }

    private bool WriteIfDifferent(string path, string content, string? modeTemplate = null) =>
        AtomicFile.WriteConfiguration(path, content, options.DataDirectory, modeTemplate);
}
