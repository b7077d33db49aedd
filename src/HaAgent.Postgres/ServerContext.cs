using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Postgres.Sql;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres;

/// <summary>The objects that the parts of the local server share. Created once.</summary>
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
        _ = options.SocketsBeside; // ask the disk now: later a hung disk would block the loop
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

    /// <summary>Of its coming and going, which some want to hear less of.</summary>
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

    /// <summary>What a server program needs beyond the cleaned environment.</summary>
    /// <remarks>
    /// The pid in an old lock file (postmaster.pid, or that of the socket) may be in use: by an unrelated process, or by the dead postmaster
    /// until init removes it. The server would take that process for a running server, unless it is told that the pid belongs to an ancestor.
    /// </remarks>
    public Dictionary<string, string> EnvironmentForServer()
    {
        var variables = new Dictionary<string, string>();
        var pid = PostmasterPidFile.TryRead(DataDirectory)?.Pid ?? Postmaster.LastPid;
        if (pid != 0 && Postmaster.IsTakenByAnother(pid))
        {
            variables["PG_GRANDPARENT_PID"] = pid.ToString(System.Globalization.CultureInfo.InvariantCulture);
        }

        // The unit protects the agent, and with it the postmaster, from the kernel when memory runs out. Backends go back to
        // the usual rank (PostgreSQL documentation, "Linux Memory Overcommit").
        if (File.ReadAllText(OomScore).StartsWith('-'))
        {
            variables["PG_OOM_ADJUST_FILE"] = OomScore;
            variables["PG_OOM_ADJUST_VALUE"] = "0";
        }

        return variables;
    }

    /// <summary>A session with the local server as the superuser.</summary>
    /// <param name="database">Null: the configured one.</param>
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

    /// <summary>Logs settings that have no effect: once for each configuration, however often the files are written.</summary>
    public void Warn(string text)
    {
        if (IsNews(text))
        {
            PgLog.ConfigurationWarning(Log, text);
        }
    }

    /// <summary>Whether the files are compared for the first time with the present configuration: a later look finds them as this one leaves them.</summary>
    public bool IsFirstComparison() => IsNews("the files were compared");

    /// <summary>Whether this was not said of the present configuration before.</summary>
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
