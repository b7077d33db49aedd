using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>The services and state shared by all classes that manage the local PostgreSQL server.</summary>
internal sealed class ServerContext : IDisposable
{
    private const string OomScorePath = "/proc/self/oom_score_adj";

    private readonly HashSet<string> _reported = [];
    private volatile PostgresEffectiveConfiguration _configuration;

    public ServerContext(
        PostgresOptions options,
        JsonObject dynamicConfig,
        TimeProvider clock,
        ILogger log,
        ILogger postmasterLog
    )
    {
        Clock = clock;
        Log = log;
        PostmasterLog = postmasterLog;
        _configuration = PostgresEffectiveConfiguration.Build(options, dynamicConfig);
        _configuration.RefreshBinDirectory();
        Events = new KernelEvents();
        Disk = new DiskThread(clock);
        Runner = new ProcessRunner(clock);
        CreationMarker = new CreationMarker(options);
        RewindMarker = new RewindMarker(options);
        Postmaster = new Postmaster(options.DataDirectory, Events, clock);
        Binary = new ServerBinary(Runner, () => Configuration);
        Connections = new PostgresConnections(() => Configuration, () => Binary.LastVersion);
        Sessions = new RoutineSessions(this);
        ControlData = new PgControlData(Runner, () => Configuration, options.DataDirectory);
        PgCtl = new PgCtl(Postmaster, () => Configuration, clock, postmasterLog);
        Backups = new ConfigFileBackups(options);
        WrittenFiles = new WrittenFiles(options.PassFile);
        SyncStandbyNames = new SyncStandbyNamesSetting(
            options,
            () => Configuration,
            () => Binary.LastVersion,
            WrittenFiles
        );
        Files = new ServerFiles(options, Backups, SyncStandbyNames, WrittenFiles);
        Layout = new ConfigLayoutValidator(options);
        WalSave = new WalSaveRequirement(this);
        Fallback = new StartFallback(options);
        LogConfigurationWarnings();
        if (DebianAutostart.GetWarning(options) is { } warning)
        {
            Warn(warning);
        }
    }

    /// <summary>The local options. A reload never changes the scope, member name, addresses or paths in them.</summary>
    public PostgresOptions Options => _configuration.Local;

    public TimeProvider Clock { get; }

    public ILogger Log { get; }

    /// <summary>The logger for postmaster starts and stops. Its log level can be set separately.</summary>
    public ILogger PostmasterLog { get; }

    public KernelEvents Events { get; }

    public DiskThread Disk { get; }

    public ProcessRunner Runner { get; }

    public CreationMarker CreationMarker { get; }
    public RewindMarker RewindMarker { get; }

    public Postmaster Postmaster { get; }

    /// <summary>
    /// Held from the spawn of a postmaster until <see cref="Postmaster"/> tracks the new process. In that interval the
    /// postmaster may already have read its configuration, although no process is reported. Other code takes this lock
    /// to wait for the end of that interval.
    /// </summary>
    public Lock SpawnGate { get; } = new();

    public PostgresConnections Connections { get; }

    public RoutineSessions Sessions { get; }

    public ServerBinary Binary { get; }

    public PgControlData ControlData { get; }

    public PgCtl PgCtl { get; }

    public SyncStandbyNamesSetting SyncStandbyNames { get; }

    public ServerFiles Files { get; }

    public WrittenFiles WrittenFiles { get; }

    public ConfigFileBackups Backups { get; }

    public ConfigLayoutValidator Layout { get; }

    public WalSaveRequirement WalSave { get; }

    public StartFallback Fallback { get; }

    public ReadingCache Readings { get; } = new();

    public PostgresEffectiveConfiguration Configuration => _configuration;

    public string DataDirectory => Options.DataDirectory;

    public Instant Now => Instant.Now(Clock);

    public void Configure(PostgresOptions options, JsonObject dynamicConfig)
    {
        _configuration = PostgresEffectiveConfiguration.Build(
            Options.WithReloaded(options),
            dynamicConfig,
            _configuration
        );
        lock (_reported)
        {
            _reported.Clear();
        }

        LogConfigurationWarnings();
    }

    /// <summary>
    /// Ensures that a stale <c>postmaster.pid</c> does not block the next <c>postgres</c> process, and returns the
    /// variables that this process needs in addition to the <see cref="CleanEnvironment"/>.
    /// </summary>
    /// <remarks>
    /// By the time PostgreSQL checks it, the PID in a stale lock file may belong to an unrelated process, a thread or a
    /// zombie. PostgreSQL would treat each as a running server, unless <c>PG_GRANDPARENT_PID</c> declares it to be an
    /// ancestor. PostgreSQL still refuses to start while a process is attached to the old shared memory.
    /// </remarks>
    public Dictionary<string, string> PrepareServerEnvironment()
    {
        // The WAL receiver would prefer these variables to the host and the password file in primary_conninfo.
        var variables = new Dictionary<string, string> { ["PGHOSTADDR"] = "" };
        if (
            Options.Replication.Password is { } password
            && password != Environment.GetEnvironmentVariable("PGPASSWORD")
        )
        {
            variables["PGPASSWORD"] = "";
        }

        // A power failure can leave the file without a PID, and PostgreSQL never replaces such a file. A server enters
        // the directory before it creates the file, so the scan finds one that is about to write its PID.
        var lockFile = Path.Combine(DataDirectory, PostmasterPidFile.Name);
        var isLockDamaged = File.Exists(lockFile) && PostmasterPidFile.TryRead(DataDirectory) is null;
        if (isLockDamaged && !Postmaster.HasProcess(_ => true))
        {
            File.Delete(lockFile);
        }

        var pid = PostmasterPidFile.TryRead(DataDirectory)?.Pid ?? Postmaster.LastExitedPid;
        if (pid != 0 && !Postmaster.IsServerProcess(pid))
        {
            variables["PG_GRANDPARENT_PID"] = pid.ToString(System.Globalization.CultureInfo.InvariantCulture);
        }

        // A negative score means that the systemd unit protects the agent from the OOM killer, and the postmaster
        // inherits that protection. Backends must return to the normal score. See "Linux Memory Overcommit" in the
        // PostgreSQL manual.
        if (File.ReadAllText(OomScorePath).StartsWith('-'))
        {
            variables["PG_OOM_ADJUST_FILE"] = OomScorePath;
            variables["PG_OOM_ADJUST_VALUE"] = "0";
        }

        return variables;
    }

    /// <summary>Searches for a server now, and returns whether there is none. Call it before changing data.</summary>
    /// <remarks>The cached state shows a server that was started by hand only after the next poll.</remarks>
    public bool VerifyStopped()
    {
        if (Postmaster.Process is ServerProcess.None)
        {
            Postmaster.AdoptByScan();
        }

        if (Postmaster.Process is not ServerProcess.None || Postmaster.HasUnidentifiedProcesses())
        {
            return false;
        }

        // A server in other namespaces shows only in its lock file and its socket.
        var mayBeLocked =
            File.Exists(Path.Combine(DataDirectory, PostmasterPidFile.Name))
            && OptionalRead.Run(() => PostmasterPidFile.TryRead(DataDirectory))?.Pid != Postmaster.LastExitedPid;
        return !mayBeLocked || ConnectToOwnAddress() != SocketError.Success;
    }

    /// <summary>Checks whether a process listens on the configured address. Blocks for up to two seconds.</summary>
    public SocketError ConnectToOwnAddress() =>
        PostmasterPing.Connect(
            Connections.GetLocalEndpoint(pidFile: null, useSocket: true).Host,
            Connections.GetLocalEndpoint(pidFile: null, useSocket: false).Host,
            Options.Port
        );

    /// <summary>Opens a superuser session on the local server, even if all ordinary connections are in use.</summary>
    /// <param name="database">The database, or null for the configured one.</param>
    public Task<SqlSession> ConnectAsync(
        TimeSpan timeout,
        CancellationToken cancellationToken,
        string? database = null,
        string applicationName = PostgresConnections.ApplicationName
    )
    {
        // Without the file, the configured address is used.
        var pidFile = OptionalRead.Run(() => PostmasterPidFile.TryRead(DataDirectory));
        var source = Connections.GetLocalSessionSource(pidFile, applicationName, statementTimeoutMs: 0, database);
        return ConnectAsync(source, timeout, cancellationToken);
    }

    /// <summary>Opens a local session for a step. Its statements may run while their backend makes progress.</summary>
    public async Task<SqlSession> ConnectForLongWorkAsync(string database, CancellationToken cancellationToken)
    {
        var session = await ConnectAsync(Options.StallTimeout, cancellationToken, database);
        WorkProcesses.Current?.Add(session.BackendPid);
        session.SetDeadline(Clock, ProcessRunner.UntilStalled, cancellationToken);
        return session;
    }

    /// <summary>Opens a session on another server as the rewind user.</summary>
    public Task<SqlSession> ConnectAsync(
        UpstreamAddress server,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        int statementTimeoutMs = PostgresConnections.RemoteStatementTimeoutMs
    ) => ConnectAsync(Connections.CreateRewindSource(server, statementTimeoutMs), timeout, cancellationToken);

    /// <inheritdoc cref="SqlSession.OpenAsync"/>
    public Task<SqlSession> ConnectAsync(SessionSource source, TimeSpan timeout, CancellationToken cancellationToken) =>
        SqlSession.OpenAsync(source, Clock, timeout, cancellationToken);

    /// <summary>Writes the password file, and returns the connection string and environment for a tool.</summary>
    public (string Text, Dictionary<string, string> Environment) PrepareToolLogin(
        UpstreamAddress server,
        UserCredentials user
    )
    {
        PassFile.Write(Options.PassFile, server, user);
        var options = ConnInfo.Build(server, user, Configuration.Database, Binary.LastVersion);
        return ConnInfo.PrepareForTool(options, Options.PassFile);
    }

    /// <summary>Returns the file to which the logging collector writes, or null if there is none.</summary>
    /// <param name="anyFormat">Whether a file in CSV or JSON will do if there is none in plain text.</param>
    public string? FindCollectorLog(bool anyFormat = false) =>
        LogTail
            .ReadEnd(Path.Combine(DataDirectory, "current_logfiles"))
            .Split('\n')
            .Select(line => line.Split(' ', 2))
            .Where(fields => fields is [var format, _] && (anyFormat || format == "stderr"))
            .Select(fields => Path.Combine(DataDirectory, fields[1]))
            .FirstOrDefault();

    /// <summary>The last postmaster that paused at the recovery target of a custom bootstrap, or null.</summary>
    public PostmasterPidFile? PausedBootstrap { get; set; }

    /// <summary>Reads the assignments of the configuration files, in the order in which they take effect.</summary>
    public List<ConfSetting> ReadConfFiles() =>
        [
            .. ConfReader.Read(Files.GetConfPath(Configuration)),
            .. ConfReader.Read(Path.Combine(DataDirectory, "postgresql.auto.conf")),
        ];

    /// <summary>Returns the <c>restore_command</c> of the agent's settings or the server's files, or null.</summary>
    public string? FindRestoreCommand() =>
        Configuration.RecoveryConf.GetValueOrDefault("restore_command") ?? FindRestoreCommand(ReadConfFiles());

    private static string? FindRestoreCommand(List<ConfSetting> settings) =>
        HistoryFilter.FindFilteredCommand(settings) ?? settings.FindEffective("restore_command")?.Value;

    /// <summary>Returns whether the data directory is a backup whose recovery has not begun.</summary>
    public bool HasBackupLabel() => File.Exists(Path.Combine(DataDirectory, DataDirectoryReader.BackupLabel));

    public void Dispose()
    {
        Sessions.Dispose();
        Postmaster.Dispose();
        Disk.Dispose();
        Events.Dispose();
    }

    /// <summary>Logs a warning, unless the same text has been logged since the configuration last changed.</summary>
    public void Warn(string text)
    {
        if (IsFirstReport(text))
        {
            PgLog.ConfigurationWarning(Log, text);
        }
    }

    /// <summary>
    /// Records that the server's files were compared with the current configuration. Returns true only for the first
    /// call since the configuration last changed.
    /// </summary>
    public bool TryRecordFirstComparison() => IsFirstReport("the files were compared");

    /// <summary>Returns true only for the first call with this text since the configuration last changed.</summary>
    public bool IsFirstReport(string text)
    {
        lock (_reported)
        {
            return _reported.Add(text);
        }
    }

    private void LogConfigurationWarnings()
    {
        foreach (var warning in _configuration.Warnings)
        {
            Warn(warning);
        }
    }
}
