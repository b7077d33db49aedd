using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>
/// The base class of the tests of the reference deployments. An application writes through the deployment's entry point
/// all the time, while a witness writes to each server directly.
/// </summary>
/// <param name="example">The name of the example's directory and page.</param>
public abstract class DeploymentTestBase(string example) : IAsyncLifetime
{
    protected const string FloatingAddress = "10.0.0.100";

    /// <summary>Allows for a failover with the default <c>ttl</c> on a loaded machine.</summary>
    protected static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private static readonly TimeProvider Clock = TimeProvider.System;

    private readonly Dictionary<string, string> _connectionStringByServer = [];
    private ReferenceDeployment? _deployment;
    private WriterClient? _application;
    private WriterWitness? _witness;

    private protected ReferenceDeployment Deployment => _deployment!;

    private protected WriterClient Application => _application!;

    private protected IEnumerable<DeploymentHost> Servers => Deployment.Hosts.Where(host => host.Role == "db");

    /// <summary>A script that changes the example's files before the installation.</summary>
    protected virtual string Edits => "";

    public async ValueTask InitializeAsync() => _deployment = await ReferenceDeployment.CreateAsync(example);

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (_deployment is null)
        {
            return;
        }

        if (TestContext.Current.TestState?.Result == TestResult.Failed)
        {
            TestArtifacts.SaveLogs(example, _deployment.LogDirectory, SearchOption.TopDirectoryOnly);
        }

        await (_application?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_witness?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _deployment.DisposeAsync();
    }

    /// <summary>Installs the deployment, waits until it is healthy, and starts the clients.</summary>
    /// <param name="entryPoints">The <c>ADDRESS:PORT</c> pairs that the application tries in turn.</param>
    protected async Task InstallAsync(params string[] entryPoints)
    {
        await Deployment.InstallAsync(Edits);
        var leader = await WaitUntilHealthyAsync();

        // The standbys would otherwise log each write of the witness as an error.
        await leader.QueryAsync("ALTER ROLE app SET log_min_messages = fatal");
        await leader.QueryAsync(
            $"SET ROLE app; CREATE TABLE {WriterClient.Table} (id bigint PRIMARY KEY); {WriterWitness.CreateTableSql}"
        );

        foreach (var server in Servers)
        {
            var settings = await Deployment.ExposeAsync($"{server.Address}:5432");
            settings.CommandTimeout = 5;
            _connectionStringByServer[server.Name] = settings.ConnectionString;
        }

        _witness = WriterWitness.Start(
            _connectionStringByServer.ToDictionary(server => server.Key, server => (Func<string>)(() => server.Value)),
            commitsLocally: true
        );

        List<string> targets = [];
        foreach (var entryPoint in entryPoints)
        {
            targets.Add((await Deployment.ExposeAsync(entryPoint)).ConnectionString);
        }

        _application = WriterClient.Start(targets, TimeSpan.FromMilliseconds(20));
        await WaitForCommitAsync();
        await Deployment.RunSectionAsync("Connect");
    }

    /// <summary>Asserts that etcd's client port and peer port admit only the holders of a certificate.</summary>
    protected Task AssertEtcdRefusesStrangersAsync() =>
        AssertRefusesStrangersAsync(
            """-d '{"key": "eA=="}' SCHEME://10.0.0.11:2379/v3/kv/put""",
            "SCHEME://10.0.0.12:2379/version",
            "SCHEME://10.0.0.12:2380/version"
        );

    /// <summary>Asserts that each request from db1 succeeds with the host's key, and fails for another user.</summary>
    /// <param name="requests">The arguments of curl, with <c>SCHEME</c> in place of the scheme.</param>
    protected async Task AssertRefusesStrangersAsync(params string[] requests)
    {
        const string Curl = "curl -fksS --http1.1 --noproxy '*' --max-time 30 -o /dev/null";
        const string Certificate = "--cert /etc/ssl/demo/host.crt --key /etc/ssl/demo/host.key";
        var host = Deployment["db1"];
        foreach (var request in requests)
        {
            var secure = request.Replace("SCHEME", "https", StringComparison.Ordinal);
            var plain = request.Replace("SCHEME", "http", StringComparison.Ordinal);
            await host.RunAsync($"{Curl} {Certificate} {secure}");
            foreach (var attempt in (string[])[plain, secure, $"{Certificate} {secure}"])
            {
                var script = $"runuser -u nobody -- {Curl} {attempt} 2>/dev/null && echo admitted || echo refused";
                Assert.Equal((attempt, "refused"), (attempt, await host.RunAsync(script)));
            }
        }
    }

    protected Task WaitForCommitAsync() => Application.WaitForCommitAsync(Timeout);

    /// <summary>
    /// Waits until <c>haagentctl list</c> shows a running leader and every other running host as a streaming standby.
    /// One of them must be synchronous. Returns the leader.
    /// </summary>
    private protected async Task<DeploymentHost> WaitUntilHealthyAsync()
    {
        var running = Servers.Where(host => host.IsOn).ToList();
        return await Eventually.FindAsync("the cluster is healthy", Timeout, async () =>
        {
            // Each listing starts a process, which takes CPU time from the servers.
            await Task.Delay(TimeSpan.FromSeconds(1));
            var members = await ListMembersAsync();
            var leader = members.FirstOrDefault(member => member is { Role: "Leader", State: "running" });
            var standbys = members.Where(member => member.State == "streaming" && member.Host.IsOn).ToList();
            var isProtected = standbys.Exists(member => member.Role == "Sync Standby");
            return leader is { Host.IsOn: true } && standbys.Count == running.Count - 1 && isProtected
                ? leader.Host
                : null;
        });
    }

    private protected async Task<IReadOnlyList<ListedMember>> ListMembersAsync()
    {
        var json = await Servers
            .First(host => host.IsOn)
            .RunAsync("haagentctl list --format json 2>/dev/null | grep . || echo '[]'");
        return
        [
            .. JsonNode
                .Parse(json)!
                .AsArray()
                .Select(row => new ListedMember(
                    Deployment[(string)row!["Member"]!],
                    (string?)row["Role"],
                    (string?)row["State"]
                )),
        ];
    }

    /// <summary>Switches over, records the write gap, and returns the number of the application's errors.</summary>
    /// <param name="label">Describes the configuration in the recorded measurement.</param>
    protected async Task<int> SwitchOverAsync(string label)
    {
        var oldLeader = await WaitUntilHealthyAsync();
        await WaitForCommitAsync();
        var start = Clock.GetTimestamp();
        var errorsBefore = Application.FailureCount;

        Assert.Contains("Successfully switched over", await oldLeader.RunAsync("haagentctl switchover --force"));

        await WaitForCommitAsync();
        Assert.NotSame(oldLeader, await WaitUntilHealthyAsync());
        RecordWriteGap($"switchover {label}", start);
        return Application.FailureCount - errorsBefore;
    }

    /// <summary>
    /// Switches off the leader's host, waits until the application writes again, and switches the host on. The old
    /// primary has a transaction that no other server has, so it must be rewound.
    /// </summary>
    protected async Task LoseAndRestoreLeaderHostAsync()
    {
        var oldLeader = await WaitUntilHealthyAsync();
        var start = Clock.GetTimestamp();
        await WaitUntilReplicatedAsync();
        await oldLeader.DisconnectAsync();
        await oldLeader.QueryAsync("SET synchronous_commit = local; CREATE TABLE diverged ()");
        await oldLeader.SwitchOffAsync();
        await WaitForCommitAsync();
        RecordWriteGap("loss of the primary's host", start);

        await oldLeader.SwitchOnAsync();
        Assert.NotSame(oldLeader, await WaitUntilHealthyAsync());
        Assert.True(oldLeader.HasLogged("pg_rewind"));
        Assert.Equal("t", await oldLeader.QueryAsync("SELECT to_regclass('diverged') IS NULL"));
    }

    /// <summary>Kills HAProxy on the host that has the floating address, which Keepalived must then move.</summary>
    protected async Task KillActiveProxyAsync()
    {
        var active = await WaitForFloatingAddressAsync();
        var start = Clock.GetTimestamp();

        await active.KillAndKeepDownAsync("haproxy");

        await WaitForCommitAsync();
        RecordWriteGap("loss of the active HAProxy", start);
        Assert.NotSame(active, await WaitForFloatingAddressAsync());
        await active.RunAsync("systemctl start haproxy");
    }

    /// <summary>Kills the only HAProxy, which systemd must then restart.</summary>
    protected async Task KillOnlyProxyAsync()
    {
        await Deployment["proxy1"].RunAsync("systemctl kill --signal=KILL haproxy");
        await Deployment["proxy1"].WaitForLogAsync("haproxy.service: Scheduled restart job");
        await WaitForCommitAsync();
    }

    /// <summary>Waits until exactly one host has <see cref="FloatingAddress"/>, and returns that host.</summary>
    private protected Task<DeploymentHost> WaitForFloatingAddressAsync() =>
        Eventually.FindAsync("exactly one host has the floating address", Timeout, async () =>
        {
            var holds = await Task.WhenAll(Deployment.Hosts.Select(host => host.HasAddressAsync(FloatingAddress)));
            return Deployment.Hosts.Where((_, index) => holds[index]).ToList() is [var holder] ? holder : null;
        });

    /// <summary>
    /// Stops the clients. Asserts that two servers never accepted writes at the same time, and that every server has
    /// the acknowledged rows.
    /// </summary>
    /// <param name="writesAnswer">
    /// What doctor must answer about writes: "unknown" if the example does not name the applications' address.
    /// </param>
    protected async Task StopClientsAndAssertSafetyAsync(string writesAnswer)
    {
        await WaitUntilDoctorFindsNoFaultAsync(writesAnswer);
        await WaitUntilReplicatedAsync();
        await Application.StopAsync();
        await _witness!.StopAsync();
        Assert.Empty(_witness.GetViolations());
        Assert.True(_witness.Writes.DistinctBy(write => write.Node).Count() > 1, "The witness saw only one primary.");

        var required = Application.AcknowledgedRows.Select(row => row.Id).ToList();
        foreach (var (server, connectionString) in _connectionStringByServer)
        {
            await WaitForRowsAsync(server, connectionString, required);
        }
    }

    /// <summary>A deployment may have warnings about its setup, such as the lack of TLS, but no fault.</summary>
    private Task<TimeSpan> WaitUntilDoctorFindsNoFaultAsync(string writesAnswer) =>
        Eventually.HoldsAsync($"doctor finds no fault, and answers {writesAnswer} about writes", Timeout, async () =>
        {
            var json = await Servers.First().RunAsync("haagentctl doctor --format json || true");
            var report = DoctorResult.Parse(exitCode: 0, json);
            TestContext.Current.TestOutputHelper?.WriteLine($"{report}");
            return report.Faults.Count == 0 && report.GetAnswer("writes") == writesAnswer;
        });

    protected void RecordWriteGap(string fault, long since) =>
        TestArtifacts.RecordMeasurement(
            $"example {example}, write gap after {fault}",
            Application.GetLongestInterruption(since).Duration,
            "none"
        );

    /// <summary>Waits until every server has a row that the application sends after this call.</summary>
    private async Task WaitUntilReplicatedAsync()
    {
        var row = await Application.WaitForCommitAsync(Timeout);
        foreach (var (server, connectionString) in _connectionStringByServer)
        {
            await WaitForRowsAsync(server, connectionString, [row.Id]);
        }
    }

    private Task<TimeSpan> WaitForRowsAsync(string server, string connectionString, List<long> ids) =>
        Eventually.HoldsAsync($"{server} has {ids.Count} acknowledged rows", Timeout, async () =>
        {
            await using var connection = new NpgsqlConnection(connectionString);
            await connection.OpenAsync();
            return !(await Application.CompareAsync(connection)).LostIds.Intersect(ids).Any();
        });

    /// <summary>A row of <c>haagentctl list</c>.</summary>
    private protected sealed record ListedMember(DeploymentHost Host, string? Role, string? State);
}
