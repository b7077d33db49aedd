using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using HaAgent.Postgres;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Runtime.Effects;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Shared.Servers;

/// <summary>A local server under test in a temporary directory. Disposing it kills any remaining processes.</summary>
internal sealed class TestServer : IAsyncDisposable
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);
    public static readonly TimeProvider Clock = TimeProvider.System;

    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private readonly bool _ownsDirectory;

    private TestServer(
        LocalPostgresServer server,
        PostgresOptions options,
        JsonObject configuration,
        string rootDirectory,
        ListLogger log,
        bool ownsDirectory
    )
    {
        Server = server;
        Options = options;
        Configuration = configuration;
        RootDirectory = rootDirectory;
        Log = log;
        _ownsDirectory = ownsDirectory;
    }

    public LocalPostgresServer Server { get; private set; }

    public PostgresOptions Options { get; }

    public JsonObject Configuration { get; }

    public string RootDirectory { get; }

    public ListLogger Log { get; }

    /// <summary>The socket directory of the running server. The PID file may contain a relative path.</summary>
    private string SocketDirectory =>
        Path.GetFullPath(
            PostmasterPidFile.TryRead(Options.DataDirectory)?.SocketDirectory ?? RootDirectory,
            Options.DataDirectory
        );

    public Upstream Upstream => new(new(Options.Name), Server.Configuration.ConnUrl);

    public int Pid => Assert.IsType<ServerProcess.Running>(Server.Latest.Process).Pid;

    public static Instant DeadlineIn(double seconds) => Instant.Now(Clock) + TimeSpan.FromSeconds(seconds);

    public static string CreateTempDirectory(string suffix = "")
    {
        var rootDirectory = Path.Combine(TempDirectory.Root, $"pg-{Guid.NewGuid():N}"[..16] + suffix);
        Directory.CreateDirectory(rootDirectory);
        return rootDirectory;
    }

    /// <summary>Sets up a node without creating its data directory or starting PostgreSQL.</summary>
    /// <param name="change">Changes the local configuration before it is parsed.</param>
    public static async Task<TestServer> OpenAsync(
        string name = "a",
        Action<JsonObject>? change = null,
        JsonObject? dynamicConfig = null,
        string? rootDirectory = null,
        string? runDirectory = null
    )
    {
        var binDirectory = PostgresInstallation.BinDirectory; // First, so that a skipped test leaves no directory.
        var ownsDirectory = rootDirectory is null;
        rootDirectory ??= CreateTempDirectory();
        var port = Ports.Lease();
        var configuration = new JsonObject
        {
            ["postgresql"] = new JsonObject
            {
                ["listen"] = $"127.0.0.1:{port}",
                ["data_dir"] = Path.Combine(rootDirectory, name),
                ["bin_dir"] = binDirectory,
                ["pgpass"] = Path.Combine(rootDirectory, name + ".pgpass"),
                ["use_unix_socket"] = true,
                ["use_pg_rewind"] = true,
                ["authentication"] = new JsonObject
                {
                    ["superuser"] = new JsonObject { ["username"] = "postgres", ["password"] = "super secret" },
                    ["replication"] = new JsonObject { ["username"] = "replicator", ["password"] = "repl:se\\cret" },
                    ["rewind"] = new JsonObject { ["username"] = "rewinder", ["password"] = "rewind'er" },
                },
                ["parameters"] = new JsonObject
                {
                    ["unix_socket_directories"] = rootDirectory,
                    ["fsync"] = false,
                    ["shared_buffers"] = "16MB",
                },
                ["pg_hba"] = new JsonArray(
                    "local all all scram-sha-256",
                    "host all all 127.0.0.1/32 scram-sha-256",
                    "local replication all scram-sha-256",
                    "host replication all 127.0.0.1/32 scram-sha-256"
                ),
            },
            ["bootstrap"] = new JsonObject
            {
                ["initdb"] = new JsonArray(new JsonObject { ["encoding"] = "UTF8" }, "no-sync", "no-data-checksums"),
            },
        };
        change?.Invoke(configuration);
        var options = PostgresOptions.Read(configuration, "demo", name, runDirectory);
        var log = new ListLogger();
        var server = await LocalPostgresServer.OpenAsync(options, dynamicConfig ?? [], Clock, log);
        return new(server, options, configuration, rootDirectory, log, ownsDirectory);
    }

    /// <summary>Starts a primary that has the superuser, replication and rewind roles.</summary>
    /// <param name="change">
    /// Changes the configuration. Changes to users and bootstrap settings require <paramref name="fresh"/>.
    /// </param>
    /// <param name="fresh">Whether to run initdb instead of copying the template cluster.</param>
    public static async Task<TestServer> StartPrimaryAsync(
        string name = "a",
        Action<JsonObject>? change = null,
        JsonObject? dynamicConfig = null,
        string? rootDirectory = null,
        bool fresh = false
    )
    {
        var test = await OpenAsync(name, change, dynamicConfig, rootDirectory);
        try
        {
            if (fresh)
            {
                AssertSucceeded(await test.Server.InitializeAsync(Cancellation));
                await test.StartAsync(asPrimary: true);
                AssertSucceeded(await test.Server.CompleteBootstrapAsync(Cancellation));
                return test;
            }

            var copied = await new ProcessRunner(Clock).RunAsync(
                new Command("/bin/cp", ["-a", await TemplateCluster.GetDirectoryAsync(), test.Options.DataDirectory]),
                WaitTimeout,
                Cancellation
            );
            Assert.True(copied.Succeeded, copied.ErrorSummary);
            await test.StartAsync(asPrimary: true);
            await Eventually.HoldsAsync(
                "the agent has read the copied directory",
                WaitTimeout,
                () => test.Server.Latest.Directory is DataDirectory.Initialized,
                Cancellation
            );
            return test;
        }
        catch
        {
            await test.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates and starts a replica of this server.</summary>
    public async Task<TestServer> StartReplicaAsync(
        string name,
        Action<JsonObject>? change = null,
        JsonObject? dynamicConfig = null
    )
    {
        var replica = await OpenAsync(name, change, dynamicConfig, RootDirectory);
        try
        {
            AssertSucceeded(
                await Server.ChangeSlotsAsync(
                    [new SlotChange.CreatePhysical(new NodeName(name).ToSlotName())],
                    TestServer.Cancellation
                )
            );
            AssertSucceeded(await replica.Server.CreateReplicaAsync(new(Upstream), TestServer.Cancellation));
            await replica.StartAsync(asPrimary: false, Upstream);
            return replica;
        }
        catch
        {
            await replica.DisposeAsync();
            throw;
        }
    }

    public static void AssertSucceeded(StepResult result) => Assert.True(result.Succeeded, result.Detail);

    public async Task StartAsync(bool asPrimary, Upstream? follow = null)
    {
        var result = await Server.StartAsync(
            new(asPrimary, follow),
            DeadlineIn(30),
            WaitTimeout,
            TestServer.Cancellation
        );
        Assert.True(result.Outcome == StartOutcome.Running, $"{result.Outcome}: {result.Detail}\n{Log}");
    }

    public async Task StopAsync(StopMode mode = StopMode.Fast)
    {
        Assert.True(Server.Signal(mode));
        Assert.True(
            await Server.WaitForExitAsync(DeadlineIn(30), TestServer.Cancellation),
            "the server did not stop within 30 s"
        );
        // The cached server state must show the exit as soon as the wait returns.
        Assert.IsType<ServerProcess.None>(Server.Latest.Process);
    }

    /// <summary>
    /// Simulates a restart of the agent by recreating <see cref="Server"/>. PostgreSQL itself is not stopped.
    /// </summary>
    /// <param name="whileStopped">Runs while no agent is attached.</param>
    /// <param name="clock">The clock of the new agent, if it is not the system clock.</param>
    public async Task RestartAgentAsync(Func<Task>? whileStopped = null, TimeProvider? clock = null)
    {
        await Server.DisposeAsync();
        await (whileStopped?.Invoke() ?? Task.CompletedTask);
        Server = await LocalPostgresServer.OpenAsync(Options, [], clock ?? Clock, Log);
    }

    /// <summary>Returns the first value of a query, run as the superuser through the socket.</summary>
    /// <param name="password">The superuser's password, if it differs from the configured one.</param>
    public async Task<string?> QueryAsync(string sql, string? password = null)
    {
        await using var source = CreateDataSource(password);
        await using var connection = await source.OpenConnectionAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return (await command.ExecuteScalarAsync())?.ToString();
    }

    public NpgsqlDataSource CreateDataSource(string? password = null) =>
        NpgsqlDataSource.Create(
            new NpgsqlConnectionStringBuilder
            {
                Host = SocketDirectory,
                Port = Options.Port,
                Username = Options.Superuser.Username,
                Password = password ?? Options.Superuser.Password,
                Database = "postgres",
                Pooling = false,
            }
        );

    /// <summary>
    /// Creates a probe that has no cached results. If the server rejects the probe's login, the test fails.
    /// </summary>
    public PostgresProbe CreateProbe()
    {
        var connections = new PostgresConnections(() => Server.Configuration);
        var loginFailures = new LoginFailureReporter(Assert.Fail, Clock);
        var timelines = new ReplicaTimelineTracker(new ReplayTimelineQuery(connections, Clock), Clock);
        return new PostgresProbe(connections, loginFailures, timelines, Clock);
    }

    public async Task<SqlReading.Answered> ProbeAsync() => Assert.IsType<SqlReading.Answered>(await ProbeSqlAsync());

    /// <summary>Waits for the first probe result that is not a timeout. Any other failure is returned.</summary>
    /// <remarks>The agent limits a probe and its login to one second, regardless of the caller's deadline.</remarks>
    public Task<SqlReading> ProbeSqlAsync() =>
        Eventually.FindAsync<SqlReading>(
            "the server responds to a probe",
            WaitTimeout,
            async () =>
            {
                var sql = (await Server.ProbeAsync(DeadlineIn(30), Cancellation)).Sql;
                var hasTimedOut =
                    sql is SqlReading.Unknown(var reason) && reason.Contains("timed out", StringComparison.Ordinal);
                return hasTimedOut ? null : sql;
            },
            Cancellation
        );

    /// <summary>
    /// Waits until this server's only walsender streams to the replica. The replica's state is not enough, because the
    /// replica reports "streaming" before it has requested WAL.
    /// </summary>
    public Task WaitForWalSenderAsync(TestServer replica) =>
        Eventually.HoldsAsync(
            $"{Options.Name} is streaming to {replica.Options.Name}",
            WaitTimeout,
            async () =>
                (await ProbeAsync()).WalSenders is [var sender]
                && sender.State == WalSenderState.Streaming
                && sender.ApplicationName == replica.Options.Name,
            Cancellation
        );

    /// <summary>
    /// Suspends the background writer, which could otherwise write a running-transactions record at any moment.
    /// </summary>
    public async Task FreezeBackgroundWriterAsync()
    {
        var pid = await Eventually.FindAsync(
            "an idle background writer",
            WaitTimeout,
            () => QueryAsync("SELECT pid FROM pg_stat_activity WHERE wait_event ILIKE 'BgWriter%'"),
            Cancellation
        );
        LinuxProcesses.Suspend(int.Parse(pid, CultureInfo.InvariantCulture));
    }

    /// <summary>Returns the agent's steps for promoting this server, which need no scripts or settings.</summary>
    internal PromotionSteps CreatePromotionSteps()
    {
        var shutdown = new ShutdownSteps(Server, scripts: null!, settings: null!, Clock, (_, _) => { }, (_, _) => { });
        return new(Server, Server, shutdown, Clock, (_, _) => { });
    }

    public async ValueTask DisposeAsync()
    {
        Server.Kill();
        await Server.DisposeAsync();
        Ports.Release(Options.Port);
        if (_ownsDirectory)
        {
            await Eventually.HoldsAsync("all server processes have exited", WaitTimeout, () =>
                ProcScan.FindServerProcesses(Directory.GetDirectories(RootDirectory)).Count == 0
            );

            // An agent does not wait for a background deletion when it exits, so one may still run in this process.
            // Unlike Directory.Delete, rm accepts that entries disappear.
            (await CommandRunner.RunAsync("rm", ["-rf", RootDirectory], WaitTimeout)).EnsureSuccess();
        }
    }
}
