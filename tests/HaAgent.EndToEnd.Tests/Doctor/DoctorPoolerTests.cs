using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.PgBouncer;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Doctor;

public class DoctorPoolerTests : DoctorTestBase
{
    [Fact]
    public async Task ReportsRemotePoolerThatIsOutdatedPausedOrFrozen()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        var password = Cluster.Nodes[0].Configuration.SuperuserPassword;
        await using var pooler = await PgBouncerServer.StartAsync(Path.Join(Cluster.RootDirectory, "p"), password);
        PgBouncerServer.Configure(Cluster.Nodes[0], PgBouncerServer.BuildSection(local: null, [pooler]));

        // The second member only monitors the pooler.
        var monitored = PgBouncerServer.BuildSection(local: null, []);
        monitored.Remove("poolers");
        monitored["address"] = pooler.Address;
        PgBouncerServer.Configure(Cluster.Nodes[1], monitored);
        Cluster.Nodes[0].Start();
        var port = (await Cluster.WaitForLeaderAsync(LongTimeout)).Configuration.PostgresPort;
        Cluster.Nodes[1].Start();

        // No follower runs, so the pooler keeps the address that it started with.
        await ExpectAsync("critical pooler_not_following .*app points to 127.0.0.1:1,");

        var entry = $"[databases]\napp = host=127.0.0.1 port={port} dbname=postgres pool_size=1\n";
        await File.WriteAllTextAsync(pooler.DatabasesFile, entry);
        await pooler.RunAsync("RELOAD");
        await pooler.RunAsync("SET server_login_retry = 15");
        await pooler.RunAsync("PAUSE app");
        var report = await ExpectAsync("critical pooler_paused .*app is paused", "warning pooler_setting .*= 15");
        await FollowPoolerAdviceAsync(report, "pooler_paused");
        await FollowPoolerAdviceAsync(report, "pooler_setting");

        await pooler.RunAsync("PAUSE app");
        await pooler.RunAsync("PAUSE");
        await FollowPoolerAdviceAsync(await ExpectAsync(@"critical pooler_paused .*\d is paused"), "pooler_paused");

        // PgBouncer 1.26 has removed this command.
        if (await pooler.GetVersionAsync() < new Version(1, 26))
        {
            await pooler.RunAsync("SUSPEND");
            Assert.Equal("no", (await WaitForCauseAsync("pooler_paused")).GetAnswer("writes"));
            pooler.Process.Send(Signal.User2);
        }

        await pooler.RunAsync("DISABLE app");
        await FollowPoolerAdviceAsync(await ExpectAsync("critical pooler_paused .*app is disabled"), "pooler_paused");
        await AssertWaitingClientsAreReportedAsync(pooler);
        await ExpectAsync();

        // Like --validate-config, doctor also checks the entries that do not point to the leader now.
        await File.AppendAllTextAsync(pooler.DatabasesFile, "other = host=127.0.0.1 port=1 min_pool_size=2\n");
        await pooler.RunAsync("RELOAD");
        await ExpectAsync("warning pooler_setting .*min_pool_size = 2 for the database other");

        pooler.Process.Freeze();
        report = await ExpectAsync("critical pooler_down a: .*timed out", "warning pooler_down b: .*timed out");
        Assert.Equal("no", report.GetAnswer("writes"));
    }

    [Fact]
    public async Task NamesErrorsThatOnlyTheClientsOfAPoolerGet()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var node = Cluster.Nodes[0];
        var directory = Path.Join(Cluster.RootDirectory, "p");
        var password = node.Configuration.SuperuserPassword;
        await using var pooler = await PgBouncerServer.StartAsync(directory, password, "default_pool_size = 1");
        Assert.SkipWhen(
            await pooler.GetVersionAsync() >= new Version(1, 26),
            "Since PgBouncer 1.26, a client cannot leave a pooled connection read-only."
        );
        PgBouncerServer.Configure(node, PgBouncerServer.BuildSection(pooler, [pooler]));
        await Cluster.StartAgentsAsync();
        await ExpectAsync();

        var target = $"{node.ConnectionString};Port={pooler.Port};Database=app";
        await using var client = new NpgsqlConnection(target);
        await client.OpenAsync();
        await using var command = new NpgsqlCommand("SET default_transaction_read_only = on", client);
        await command.ExecuteNonQueryAsync();
        var section = node.Configuration.LocalOverrides["haagent"]!;
        section["client_addresses"] = new JsonArray(pooler.Address);
        section["client_database"] = "app";
        section["client_authentication"] = new JsonObject
        {
            ["username"] = AgentConfiguration.Superuser,
            ["password"] = password,
        };
        Reload(node, node.Configuration);
        var report = await WaitForProblemsAsync("critical client_login .*read-only session");
        Assert.Equal("no", report.GetAnswer("writes"));

        await pooler.RunAsync("RECONNECT");
        Assert.Equal("yes", (await WaitForOnlyProblemsAsync()).GetAnswer("writes"));

        section["pgbouncer"]!["authentication"]!["password"] = "wrong";
        Reload(node, node.Configuration);
        await WaitForProblemsAsync("warning pooler_unmanaged .*rejects the agent's login");
    }

    [Fact]
    public async Task ReportsExpiredCertificateOfAPooler()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var node = Cluster.Nodes[0];
        var file = Path.Join(Cluster.RootDirectory, "pooler.pem");
        const string Script = """
            faketime 2020-01-01 openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=old -keyout "$0" -out "$0"
            chmod a+r "$0"
            """;
        (await CommandRunner.RunAsync("/bin/sh", ["-ec", Script, file], LongTimeout)).EnsureSuccess();
        await using var pooler = await PgBouncerServer.StartAsync(
            Path.Join(Cluster.RootDirectory, "p"),
            node.Configuration.SuperuserPassword,
            $"client_tls_sslmode = allow\nclient_tls_cert_file = {file}\nclient_tls_key_file = {file}"
        );
        node.WriteConfiguration(
            node.Configuration.WithSetting("haagent.client_addresses", new JsonArray(pooler.Address))
        );
        await Cluster.StartAgentsAsync();

        var report = await WaitForCauseAsync("certificate_expired");

        Assert.Contains(pooler.Address, report.Problems[0], StringComparison.Ordinal);
        Assert.Equal("at_risk", report.GetAnswer("writes"));
    }

    private static async Task FollowPoolerAdviceAsync(DoctorResult report, string id)
    {
        string[] environment =
        [
            $"PGPASSWORD={PgBouncerServer.AdminPassword}",
            $"PATH={PostgresInstallation.BinDirectory}",
        ];
        var command = ShellArguments.Split(report.GetCommand(id));
        (await CommandRunner.RunAsync("/usr/bin/env", [.. environment, .. command], LongTimeout)).EnsureSuccess();
    }

    private async Task AssertWaitingClientsAreReportedAsync(PgBouncerServer pooler)
    {
        var target = $"{Cluster.Nodes[0].ConnectionString};Port={pooler.Port};Database=app;Command Timeout=0";
        await using var holder = new NpgsqlConnection(target);
        await using var waiter = new NpgsqlConnection(target);
        await holder.OpenAsync();
        await waiter.OpenAsync();

        await pooler.RunAsync("SET max_client_conn = 2");
        await FollowPoolerAdviceAsync(await ExpectAsync("critical pooler_full"), "pooler_full");

        await pooler.RunAsync("PAUSE");
        await using var begin = new NpgsqlCommand("BEGIN", holder);
        var beginning = begin.ExecuteNonQueryAsync();
        await FollowPoolerAdviceAsync(await ExpectAsync("critical pooler_paused"), "pooler_paused");
        await beginning;

        await using var query = new NpgsqlCommand("SELECT 1", waiter);
        var waiting = query.ExecuteNonQueryAsync();
        var report = await ExpectAsync("pooler_full .*all 1 server .*process .*idle in transaction.*BEGIN");
        await FollowAdviceAsync(report, "pooler_full");
        await waiting;
    }

    /// <summary>Waits until doctor reports exactly these problems of poolers, or else that they work.</summary>
    private Task<DoctorResult> ExpectAsync(params string[] patterns) =>
        WaitForAsync(report =>
        {
            var problems = report.Problems.Where(IsAboutPooler).ToList();
            return problems.Count == patterns.Length
                ? patterns.Where(pattern => !problems.Exists(line => Regex.IsMatch(line, pattern)))
                : patterns.DefaultIfEmpty("no problem");
        });

    private static bool IsAboutPooler(string finding) => finding.Contains(" pooler_", StringComparison.Ordinal);
}
