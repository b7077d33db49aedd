using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Postgres.Sql;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres;

/// <summary>The services and state that all classes for one local server share.</summary>
internal sealed class ServerContext : IDisposable
{
    private const string OomScore = "/proc/self/oom_score_adj";

    private readonly HashSet<string> _said = [];
    private volatile PostgresEffectiveConfiguration _configuration;

    public ServerContext(
        PostgresOptions options,
        JsonObject dynamicConfig,
        TimeProvider clock,
        ILogger log,
        ILogger postmasterLog
    )
    {
        _ = options.SocketsBeside; // Resolve this path now. Later, a hung disk would block the event loop.
        Clock = clock;
        Log = log;
        PostmasterLog = postmasterLog;
        _configuration = PostgresEffectiveConfiguration.Build(options, dynamicConfig);
        Events = new KernelEvents();
        Disk = new DiskThread(clock);
        Runner = new ProcessRunner(clock);
        Marker = new CreationMarker(options);
        RewindMarker = new RewindMarker(options);
        Postmaster = new Postmaster(options.DataDirectory, Events, clock);
        Connections = new PostgresConnections(() => Configuration);
        Binary = new ServerBinary(Runner, () => Configuration);
        ControlData = new PgControlData(Runner, () => Configuration, options.DataDirectory);
        Copies = new ConfigurationCopies(options);
        CommitNames = new CommitNamesSetting(options, () => Configuration.IsSynchronous);
        Files = new ServerFiles(options, Copies, CommitNames);
        Layout = new ServerLayout(options);
        LogConfigurationWarnings();
        if (DebianBoot.FindRisk(options) is { } risk)
        {
            Warn(risk);
        }
    }

    /// <summary>The local options; names, addresses and paths among them never change.</summary>
    public PostgresOptions Options => _configuration.Local;

    public TimeProvider Clock { get; }

    public ILogger Log { get; }

    /// <summary>The logger for starts and stops of the postmaster, whose level can be set separately.</summary>
    public ILogger PostmasterLog { get; }

    public KernelEvents Events { get; }

    public DiskThread Disk { get; }

    public ProcessRunner Runner { get; }

    public CreationMarker Marker { get; }
    public RewindMarker RewindMarker { get; }

    public Postmaster Postmaster { get; }

    /// <summary>
    /// Held from the spawn of a postmaster until <see cref="Postmaster"/> knows it. In that interval the postmaster may
    /// already have read its configuration, although no process is reported.
    /// </summary>
    public Lock SpawnGate { get; } = new();

    public PostgresConnections Connections { get; }

    public ServerBinary Binary { get; }

    public PgControlData ControlData { get; }

    public CommitNamesSetting CommitNames { get; }

    public ServerFiles Files { get; }

    public ConfigurationCopies Copies { get; }

    public ServerLayout Layout { get; }

    public ReadingBoard Board { get; } = new();

    public PostgresEffectiveConfiguration Configuration => _configuration;

    public string DataDirectory => Options.DataDirectory;

    public Instant Now => Instant.Now(Clock);

    public void Configure(PostgresOptions options, JsonObject dynamicConfig)
    {
        _configuration = PostgresEffectiveConfiguration.Build(Options.With(options), dynamicConfig);
        lock (_said)
        {
            _said.Clear();
        }

        LogConfigurationWarnings();
    }

    /// <summary>
    /// Returns the variables that a <c>postgres</c> process needs in addition to the <see cref="CleanEnvironment"/>.
    /// </summary>
    /// <remarks>
    /// The PID in a stale lock file may be in use by an unrelated process, or by the dead postmaster until init reaps
    /// it. PostgreSQL would treat that process as a running server, unless <c>PG_GRANDPARENT_PID</c> declares it to be
    /// an ancestor.
    /// </remarks>
    public Dictionary<string, string> EnvironmentForServer()
    {
        var variables = new Dictionary<string, string>();
        var pid = PostmasterPidFile.TryRead(DataDirectory)?.Pid ?? Postmaster.LastPid;
        if (pid != 0 && Postmaster.IsTakenByAnother(pid))
        {
            variables["PG_GRANDPARENT_PID"] = pid.ToString(System.Globalization.CultureInfo.InvariantCulture);
        }

        // The systemd unit protects the agent, and thus the postmaster, from the OOM killer. Backends must return to
        // the normal score. See "Linux Memory Overcommit" in the PostgreSQL manual.
        if (File.ReadAllText(OomScore).StartsWith('-'))
        {
            variables["PG_OOM_ADJUST_FILE"] = OomScore;
            variables["PG_OOM_ADJUST_VALUE"] = "0";
        }

        return variables;
    }

    /// <summary>Opens a superuser session on the local server.</summary>
    /// <param name="database">The database, or null for the configured one.</param>
    public Task<SqlSession> ConnectAsync(TimeSpan timeout, CancellationToken stop, string? database = null) =>
        SqlSession.OpenAsync(
            Connections.Local(PostmasterPidFile.TryRead(DataDirectory), "HaAgent", statementTimeoutMs: 0, database),
            Clock,
            timeout,
            stop
        );

    public void Dispose()
    {
        Postmaster.Dispose();
        Disk.Dispose();
        Events.Dispose();
    }

    /// <summary>Logs a warning once per configuration, however often the files are written.</summary>
    public void Warn(string text)
    {
        if (IsNews(text))
        {
            PgLog.ConfigurationWarning(Log, text);
        }
    }

    /// <summary>Returns true only for the first comparison of the files with the current configuration.</summary>
    public bool IsFirstComparison() => IsNews("the files were compared");

    /// <summary>Returns true only for the first call with this text since the configuration last changed.</summary>
    public bool IsNews(string text)
    {
        lock (_said)
        {
            return _said.Add(text);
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
