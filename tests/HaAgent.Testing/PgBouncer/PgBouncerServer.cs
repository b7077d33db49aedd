using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.PgBouncer;

/// <summary>
/// A real PgBouncer with transaction pooling. Its database <see cref="Database"/> is in
/// <see cref="DatabasesFile"/>, and points to no server until an agent or a follower rewrites that file.
/// </summary>
public sealed class PgBouncerServer : IAsyncDisposable
{
    /// <summary>The entry that follows the leader. It connects to the database <c>postgres</c>.</summary>
    public const string Database = "app";

    /// <summary>The recommended settings with which the kernel closes the connections to a lost host.</summary>
    public const string TcpTimeouts = "tcp_user_timeout = 5000\ntcp_keepidle = 2\ntcp_keepintvl = 1";

    public const string AdminUser = "haagent";
    public const string AdminPassword = "pooler secret: 100%";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly string _directory;
    private readonly TestHost? _host;
    private ChildProcess? _process;

    private PgBouncerServer(string directory, TestHost? host)
    {
        _directory = directory;
        _host = host;
    }

    public int Port { get; } = Ports.Lease();

    public string ListenAddress => _host?.Address ?? "127.0.0.1";

    public string Address => $"{ListenAddress}:{Port}";

    public string SocketPath => Path.Join(_directory, $".s.PGSQL.{Port}");

    public string DatabasesFile => Path.Join(_directory, "databases.ini");

    public ChildProcess Process => _process ?? throw new InvalidOperationException("PgBouncer has not been started.");

    public string ConfigurationFile => Path.Join(_directory, "pgbouncer.ini");

    /// <summary>Writes the files, starts PgBouncer and waits until its admin console responds.</summary>
    /// <param name="directory">The directory for all files, which is created.</param>
    /// <param name="superuserPassword">The password with which clients log in as the superuser.</param>
    /// <param name="settings">Lines that are appended to the section <c>[pgbouncer]</c>.</param>
    /// <param name="host">The host on which PgBouncer runs, or null for the loopback address.</param>
    public static async Task<PgBouncerServer> StartAsync(
        string directory,
        string superuserPassword,
        string settings = "",
        TestHost? host = null
    )
    {
        ServiceUser.CreateDirectory(
            directory,
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );
        var server = new PgBouncerServer(directory, host);
        try
        {
            server.WriteFiles(superuserPassword, settings);
            await server.StartAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a pooler for each node, and adds it to the node's configuration file.</summary>
    /// <param name="cluster">A cluster whose agents have not been started.</param>
    /// <param name="settings">Lines that are appended to the section <c>[pgbouncer]</c>.</param>
    /// <returns>The poolers, in the order of the nodes. The caller disposes them.</returns>
    public static async Task<PgBouncerServer[]> StartForEachNodeAsync(TestCluster cluster, string settings = "")
    {
        var poolers = await Task.WhenAll(
            cluster.Nodes.Select(node =>
                StartAsync(
                    Path.Join(cluster.RootDirectory, $"pool-{node.Name}"),
                    node.Configuration.SuperuserPassword,
                    settings,
                    node.Configuration.Host
                )
            )
        );
        foreach (var (node, pooler) in cluster.Nodes.Zip(poolers))
        {
            Configure(node, BuildSection(pooler, poolers));
        }

        return poolers;
    }

    /// <summary>Builds the section <c>haagent.pgbouncer</c>.</summary>
    /// <param name="local">The pooler whose database file is rewritten, or null.</param>
    /// <param name="poolers">The poolers to pause.</param>
    public static JsonObject BuildSection(PgBouncerServer? local, IEnumerable<PgBouncerServer> poolers)
    {
        var section = new JsonObject
        {
            ["poolers"] = new JsonArray([.. poolers.Select(pooler => (JsonNode)pooler.Address)]),
            ["authentication"] = new JsonObject { ["username"] = AdminUser, ["password"] = AdminPassword },
        };
        if (local is not null)
        {
            section["address"] = local.Address;
            section["databases_file"] = local.DatabasesFile;
        }

        return section;
    }

    /// <summary>Writes the section <c>haagent.pgbouncer</c> to a node's configuration file.</summary>
    public static void Configure(TestNode node, JsonObject section)
    {
        var overrides = node.Configuration.LocalOverrides.DeepClone().AsObject();
        (overrides["haagent"] ??= new JsonObject())["pgbouncer"] = section.DeepClone();
        node.WriteConfiguration(node.Configuration with { LocalOverrides = overrides });
    }

    /// <summary>Starts <c>haagent --follow-leader</c> for this pooler.</summary>
    public ChildProcess StartFollower(TestCluster cluster)
    {
        var file = Path.Join(_directory, "follower.yml");
        var document = cluster.Nodes[0].Configuration.DcsSection.DeepClone();
        document["scope"] = cluster.Scope;
        document["haagent"] = new JsonObject { ["pgbouncer"] = BuildSection(this, [this]) };
        WriteFile(file, document.ToJsonString());
        return ChildProcess.Start(new(AgentBinaries.Agent, ["--follow-leader", file]) { LogFile = file + ".log" });
    }

    /// <summary>Starts the process, for example after it was killed.</summary>
    public async Task StartAsync()
    {
        await (_process?.DisposeAsync() ?? ValueTask.CompletedTask);
        _process = ChildProcess.Start(
            new ChildProcessSpec(InstalledPrograms.PgBouncer, [ConfigurationFile])
            {
                LogFile = Path.Join(_directory, "pgbouncer.log"),
                Host = _host,
            }
        );
        await Eventually.HoldsAsync("PgBouncer responds", Timeout, async () =>
            (await RunPsqlAsync("SHOW VERSION")).ExitCode == 0
        );
    }

    /// <summary>Runs a command on the admin console, and returns its rows by column name.</summary>
    public async Task<IReadOnlyList<IReadOnlyDictionary<string, string>>> RunAsync(string command)
    {
        var output = (await RunPsqlAsync(command)).EnsureSuccess().Out;
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('|')).ToList();
        return [.. lines.Skip(1).Select(values => lines[0].Zip(values).ToDictionary())];
    }

    public async Task<Version> GetVersionAsync() =>
        Version.Parse((await RunAsync("SHOW VERSION"))[0]["version"].Split(' ', '-')[1]);

    /// <summary>Returns the port to which a database points, and whether the database is paused.</summary>
    public async Task<(int Port, bool IsPaused)> GetDatabaseAsync(string name = Database)
    {
        var row = (await RunAsync("SHOW DATABASES")).Single(database => database["name"] == name);
        return (int.Parse(row["port"], CultureInfo.InvariantCulture), row["paused"] == "1");
    }

    /// <summary>Waits until <see cref="Database"/> points to the node and is not paused.</summary>
    public Task WaitUntilServingAsync(TestNode node, TimeSpan timeout) =>
        Eventually.HoldsAsync($"PgBouncer at {Address} serves {node.Name}", timeout, async () =>
            await GetDatabaseAsync() == (node.Configuration.PostgresPort, false)
        );

    /// <summary>Returns the time from the last <c>PAUSE</c> to the next <c>RESUME</c> in the log, or zero.</summary>
    public TimeSpan GetLastPauseDuration()
    {
        const string Format = "yyyy-MM-dd HH:mm:ss.fff";
        var lines = File.ReadAllLines(Process.Spec.LogFile);
        var pause = Array.FindLastIndex(lines, line => line.Contains(" LOG PAUSE ", StringComparison.Ordinal));
        if (pause < 0)
        {
            return TimeSpan.Zero;
        }

        var resume = Array.FindIndex(lines, pause, line => line.Contains(" LOG RESUME ", StringComparison.Ordinal));
        return GetTime(lines[resume]) - GetTime(lines[pause]);

        static DateTime GetTime(string line) =>
            DateTime.ParseExact(line[..Format.Length], Format, CultureInfo.InvariantCulture);
    }

    public async ValueTask DisposeAsync()
    {
        await (_process?.DisposeAsync() ?? ValueTask.CompletedTask);
        Ports.Release(Port);
    }

    private Task<CommandResult> RunPsqlAsync(string command) =>
        CommandRunner.RunAsync(
            Path.Join(PostgresInstallation.BinDirectory, "psql"),
            ["-XA", "-Pfooter=off", "-h", _directory, "-p", $"{Port}", "-U", "pgbouncer", "-c", command, "pgbouncer"],
            Timeout,
            unprivileged: true
        );

    private void WriteFiles(string superuserPassword, string settings)
    {
        var users = Path.Join(_directory, "userlist.txt");
        var quotedPassword = superuserPassword.Replace("\"", "\"\"", StringComparison.Ordinal);
        WriteFile(
            users,
            $"\"{AdminUser}\" \"{AdminPassword}\"\n\"{AgentConfiguration.Superuser}\" \"{quotedPassword}\"\n"
        );
        WriteFile(DatabasesFile, $"[databases]\n{Database} = host=127.0.0.1 port=1 dbname=postgres\n");
        WriteFile(
            ConfigurationFile,
            $"""
            %include {DatabasesFile}

            [pgbouncer]
            listen_addr = {ListenAddress}
            listen_port = {Port}
            unix_socket_dir = {_directory}
            auth_type = md5
            auth_file = {users}
            admin_users = {AdminUser}
            pool_mode = transaction
            server_login_retry = 1
            {settings}

            """
        );
    }

    private static void WriteFile(string path, string content)
    {
        File.WriteAllText(path, content);
        ServiceUser.TakeOwnership(path);
    }
}
