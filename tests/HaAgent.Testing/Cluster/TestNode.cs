using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Testing.Cluster;

/// <summary>
/// One node of a test cluster, standing in for a host: an agent process with its configuration file, its PostgreSQL
/// server and its directories.
/// </summary>
public sealed partial class TestNode : IAsyncDisposable
{
    private const int CommandTimeoutSeconds = 5;

    /// <summary>The login timeout for a server that may be suspended or unreachable.</summary>
    private const int ProbeTimeoutSeconds = 2;

    /// <summary>The login timeout for a server that is expected to respond.</summary>
    private const int LoginTimeoutSeconds = 15;

    private readonly List<ChildProcess> _runs = [];
    private readonly AgentBlocker? _blocker;

    /// <summary>Writes the configuration file. The agent is not started.</summary>
    /// <param name="canBeBlocked">
    /// Whether <see cref="Blocker"/> is available. If true, the agent can be started only once.
    /// </param>
    /// <param name="program">The executable of another agent, such as Patroni, or null for HaAgent.</param>
    public TestNode(
        AgentConfiguration configuration,
        string directory,
        bool canBeBlocked = false,
        string? program = null
    )
    {
        AgentProgram = program;
        Configuration = configuration;
        RootDirectory = directory;
        _blocker = canBeBlocked ? new AgentBlocker(directory) : null;
        Rest = new RestClient(configuration.RestPort, configuration.Certificates, configuration.Address)
        {
            SentPassword = configuration.RestPassword,
        };
        WriteConfiguration(configuration);
    }

    public AgentConfiguration Configuration { get; private set; }

    /// <summary>
    /// The directory that holds the configuration file, the data directory and the logs of this node.
    /// </summary>
    public string RootDirectory { get; }

    /// <summary>
    /// The executable of another agent, such as Patroni, or null for HaAgent. A change applies to the next start.
    /// </summary>
    public string? AgentProgram { get; set; }

    /// <inheritdoc cref="ClusterOptions.LogsEventIds"/>
    public bool LogsEventIds { get; init; }

    public string Name => Configuration.Name;
    public string DataDirectory => Configuration.DataDirectory;
    public string ConfigurationFile => Path.Combine(RootDirectory, "haagent.yml");
    public string LogFile => Path.Combine(RootDirectory, "agent.log");
    public RestClient Rest { get; }

    public AgentBlocker Blocker =>
        _blocker ?? throw new InvalidOperationException($"The agent of {Name} was not set up to be blocked.");

    /// <summary>The agent process that was started last. It may have exited.</summary>
    public ChildProcess Agent => _runs[^1];

    public bool IsRunning => _runs.Count > 0 && !Agent.HasExited;

    /// <summary>Describes, for a failure message, whether the agent is running or how it exited.</summary>
    public string ProcessStatus =>
        _runs switch
        {
            [] => "not started",
            _ when IsRunning => "running",
            _ => $"exited with code {Agent.ExitCode}",
        };

    public string ConnectionString =>
        BuildConnectionString(Configuration, Configuration.PostgresPort, Configuration.Address);

    /// <summary>Builds an Npgsql connection string for the superuser.</summary>
    public static string BuildConnectionString(
        AgentConfiguration configuration,
        int port,
        string address = "127.0.0.1"
    ) =>
        new NpgsqlConnectionStringBuilder
        {
            Host = address,
            Port = port,
            Database = "postgres",
            Username = AgentConfiguration.Superuser,
            Password = configuration.SuperuserPassword,
            SslMode = SslMode.Disable,
            Pooling = false,
            Timeout = ProbeTimeoutSeconds,
            CommandTimeout = CommandTimeoutSeconds,
            CancellationTimeout = -1, // do not wait for a hung server to confirm a cancellation
        }.ConnectionString;

    /// <summary>Replaces the configuration file. The agent reads it at startup and on SIGHUP.</summary>
    public void WriteConfiguration(AgentConfiguration configuration)
    {
        Configuration = configuration;
        File.WriteAllText(ConfigurationFile, configuration.Render());
        File.SetUnixFileMode(ConfigurationFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        ServiceUser.TakeOwnership(ConfigurationFile);
    }

    /// <summary>Starts the agent and returns without waiting for it.</summary>
    /// <param name="environment">Variables to add to the agent's environment.</param>
    /// <param name="wrapper">See <see cref="ChildProcessSpec.Wrapper"/>.</param>
    public void Start(IReadOnlyDictionary<string, string?>? environment = null, IReadOnlyList<string>? wrapper = null)
    {
        if (IsRunning)
        {
            throw new InvalidOperationException($"The agent of {Name} is already running.");
        }

        _blocker?.Prepare(LogFile);
        _runs.Add(
            ChildProcess.Start(
                new ChildProcessSpec(_blocker?.Program ?? AgentProgram ?? AgentBinaries.Agent, [ConfigurationFile])
                {
                    LogFile = LogFile,
                    OutputPipe = _blocker?.LogPipe,
                    WorkingDirectory = RootDirectory,
                    Host = Configuration.Host,
                    HasNetworkCapabilities = Configuration.HasNetworkCapabilities,
                    Wrapper = wrapper ?? [],
                    Environment = new Dictionary<string, string?>(
                        _blocker?.Environment ?? environment ?? new Dictionary<string, string?>()
                    )
                    {
                        ["RUNTIME_DIRECTORY"] = Configuration.RunDirectory,
                        ["HOME"] = RootDirectory,
                        [LogEntry.FormatVariable] = LogsEventIds ? LogEntry.Format : null,
                        ["NOTIFY_SOCKET"] = environment?.GetValueOrDefault("NOTIFY_SOCKET"),
                    },
                }
            )
        );
    }

    /// <summary>Sends SIGTERM to the agent, waits for it to shut down, and returns its exit code.</summary>
    public Task<int> StopAsync(TimeSpan timeout)
    {
        Agent.Send(Signal.Terminate);
        return Agent.WaitForExitAsync(timeout);
    }

    /// <summary>Simulates a crash of the agent. PostgreSQL keeps running.</summary>
    public Task KillAgentAsync() => Agent.KillAsync();

    /// <summary>Kills the agent and its lease guard together. Nothing is left to fence PostgreSQL.</summary>
    public async Task KillAgentAndGuardAsync()
    {
        // Suspend the agent first, or it would start a new guard.
        Agent.Send(Signal.Stop);
        LinuxProcesses.KillAll(FindGuards);
        await Agent.KillAsync();
    }

    /// <summary>Returns the lease guard processes of this node.</summary>
    public IReadOnlyList<LinuxProcess> FindGuards() =>
        [
            .. LinuxProcesses
                .FindByWorkingDirectory(RootDirectory)
                .Where(process =>
                    process.Title.Contains($" guard {Configuration.RunDirectory}/", StringComparison.Ordinal)
                ),
        ];

    /// <summary>Simulates a crash of PostgreSQL by killing all of its processes. The agent keeps running.</summary>
    public void KillPostgres() => LinuxProcesses.KillAll(GetPostgresProcesses);

    /// <summary>Sends SIGSTOP to all processes of the server.</summary>
    public void SuspendPostgres()
    {
        LinuxProcesses.Send(FindPostmasterPid()!.Value, Signal.Stop);
        LinuxProcesses.Suspend(GetPostgresProcesses().Select(process => process.Pid));
    }

    /// <summary>Simulates the loss of the host by killing the agent, the lease guard and PostgreSQL.</summary>
    public async Task KillHostAsync()
    {
        // The agent is killed first, so that it cannot notice the crash of PostgreSQL and report it to the DCS.
        await Agent.KillAsync();
        LinuxProcesses.KillAll(() => LinuxProcesses.FindByWorkingDirectory(RootDirectory));
    }

    private string NotifyDirectory => Path.Join(DataDirectory, "pg_notify");

    /// <summary>
    /// Makes every start of PostgreSQL fail, until <see cref="AllowPostgresStart"/>. A running server is not affected.
    /// </summary>
    /// <remarks>
    /// The postmaster needs <c>pg_notify</c> to start. A wrong mode of the data directory would not do, because the
    /// agent corrects it.
    /// </remarks>
    public void PreventPostgresStart() => Directory.Move(NotifyDirectory, NotifyDirectory + ".hidden");

    public void AllowPostgresStart() => Directory.Move(NotifyDirectory + ".hidden", NotifyDirectory);

    /// <summary>Returns the PID of this server's WAL sender for a standby. The standby must be connected.</summary>
    public async Task<int> GetWalSenderPidAsync(TestNode standby)
    {
        var pid = await QueryAsync($"SELECT pid FROM pg_stat_replication WHERE application_name = '{standby.Name}'");
        return int.Parse(pid!, CultureInfo.InvariantCulture);
    }

    /// <summary>Runs <c>pg_ctl</c> on the data directory without involving the agent, as an operator might.</summary>
    public async Task RunPgCtlAsync(string verb, params string[] options) =>
        (
            await CommandRunner.RunAsync(
                Path.Combine(Configuration.BinDirectory, "pg_ctl"),
                [verb, "--pgdata", DataDirectory, "--wait", .. options],
                TimeSpan.FromSeconds(60),
                unprivileged: true
            )
        ).EnsureSuccess();

    /// <summary>Returns the agent's cached status from <c>/health</c>, which does not query PostgreSQL.</summary>
    /// <exception cref="IOException">The agent is unreachable.</exception>
    public async Task<JsonObject> GetPublishedStatusAsync() =>
        (await Rest.GetAsync("/health")) switch
        {
            { StatusCode: 0, Body: var error } => throw new IOException($"{Name} is unreachable: {error}"),
            var response => response.Json.AsObject(),
        };

    /// <summary>Returns the reason for the agent's last decision, or null if the agent is unreachable.</summary>
    public async Task<string?> GetDecisionReasonAsync() =>
        (string?)(await Rest.GetStatusAsync())?["haagent"]?["reason"];

    /// <summary>Returns whether the reason contains the text. It does not if the agent reports no reason.</summary>
    public async Task<bool> DecisionReasonContainsAsync(string text) =>
        await GetDecisionReasonAsync() is { } reason && reason.Contains(text, StringComparison.Ordinal);

    /// <summary>Waits until the journal has an event whose message contains the text, and returns it.</summary>
    public Task<JsonNode> WaitForEventAsync(string text, TimeSpan timeout, DateTimeOffset since = default) =>
        Eventually.FindAsync($"{Name} has the event \"{text}\"", timeout, async () =>
            await Rest.GetAsync("/events") is { StatusCode: 200 } page
                ? page.Json["events"]!
                    .AsArray()
                    .Where(entry => (DateTimeOffset)entry!["time"]! >= since)
                    .LastOrDefault(entry => $"{entry!["message"]}".Contains(text, StringComparison.Ordinal))
                : null
        );

    public IReadOnlyList<LinuxProcess> GetPostgresProcesses() => LinuxProcesses.FindByWorkingDirectory(DataDirectory);

    /// <summary>
    /// Finds the processes of a tool, such as <c>pg_basebackup</c>, whose arguments contain this node's data directory.
    /// </summary>
    public IReadOnlyList<LinuxProcess> FindToolProcesses(string program) =>
        [
            .. LinuxProcesses
                .GetAll()
                .Where(process =>
                    process.Title.Contains($"/{program} ", StringComparison.Ordinal)
                    && process.Title.Contains(DataDirectory, StringComparison.Ordinal)
                ),
        ];

    /// <summary>Returns the PID of the postmaster, or null if none is running in the data directory.</summary>
    public int? FindPostmasterPid()
    {
        try
        {
            var firstLine = File.ReadLines(Path.Combine(DataDirectory, "postmaster.pid")).FirstOrDefault();
            return
                int.TryParse(firstLine, CultureInfo.InvariantCulture, out var pid)
                && pid > 1
                && LinuxProcesses.IsAlive(pid)
                ? pid
                : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    public Task<NpgsqlConnection> ConnectAsync() => LogInAsync(LoginTimeoutSeconds);

    private async Task<NpgsqlConnection> LogInAsync(int timeoutSeconds)
    {
        var connection = new NpgsqlConnection($"{ConnectionString};Timeout={timeoutSeconds}");
        try
        {
            await connection.OpenAsync();
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs SQL and returns the first column of the first row as text, or null if there is no value.</summary>
    public Task<string?> QueryAsync(string sql) => QueryAsync(sql, TimeSpan.FromSeconds(CommandTimeoutSeconds));

    /// <inheritdoc cref="QueryAsync(string)"/>
    public async Task<string?> QueryAsync(string sql, TimeSpan timeout)
    {
        await using var connection = await ConnectAsync();
#pragma warning disable CA2100 // the SQL comes from the tests
        await using var command = new NpgsqlCommand(sql, connection) { AllResultTypesAreUnknown = true };
#pragma warning restore CA2100
        command.CommandTimeout = (int)timeout.TotalSeconds;
        return await command.ExecuteScalarAsync() as string;
    }

    /// <summary>Returns whether the server accepts writes now. An unreachable server is not writable.</summary>
    public Task<bool> IsWritableAsync() => CheckWritableAsync(isResponsive: false);

    internal async Task<bool> CheckWritableAsync(bool isResponsive)
    {
        try
        {
            await using var connection = await LogInAsync(isResponsive ? LoginTimeoutSeconds : ProbeTimeoutSeconds);
            await using var command = new NpgsqlCommand(
                "SELECT NOT pg_is_in_recovery() AND current_setting('transaction_read_only') = 'off'",
                connection
            );
            return await command.ExecuteScalarAsync() is true;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException or IOException)
        {
            return false;
        }
    }

    /// <summary>Returns the CPU time that the agent has used since it started.</summary>
    public TimeSpan GetProcessorTime()
    {
        using var process = System.Diagnostics.Process.GetProcessById(Agent.Pid);
        return process.TotalProcessorTime;
    }

    /// <summary>Returns the log records of all runs of the agent, oldest first.</summary>
    public IReadOnlyList<LogEntry> ReadLog() =>
        LogsEventIds
            ? LogEntry.ReadAll(LogFile)
            : throw new InvalidOperationException($"The agent of {Name} was not set up to log event IDs.");

    /// <summary>Returns the agent's own lines of <see cref="LogFile"/>, which also contains PostgreSQL's log.</summary>
    public IEnumerable<string> ReadAgentLog() =>
        File.Exists(LogFile) ? File.ReadLines(LogFile).Where(line => !PostgresLogLine().IsMatch(line)) : [];

    public string ReadLogTail(int lines = 30) => string.Join('\n', ReadAgentLog().TakeLast(lines));

    public async ValueTask DisposeAsync()
    {
        foreach (var run in _runs)
        {
            await run.DisposeAsync();
        }

        if (_blocker is not null)
        {
            await _blocker.DisposeAsync();
        }

        LinuxProcesses.KillAll(() => LinuxProcesses.FindByWorkingDirectory(RootDirectory));
        Rest.Dispose();
    }

    /// <summary>Matches the default <c>log_line_prefix</c>, and the continuation lines of a message.</summary>
    [GeneratedRegex(@"^(?:\t|[\d-]{10} [\d:]{8}\.\d{3} \S+ \[\d+\] )")]
    private static partial Regex PostgresLogLine();
}
