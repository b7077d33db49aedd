using System.Text.Json.Nodes;
using HaAgent.Features.Routing.PgBouncer;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.PgBouncer;
using Npgsql;

namespace HaAgent.Features.Tests.Routing.PgBouncer;

/// <summary>Tests the client of the admin console against a real PgBouncer.</summary>
public sealed class PgBouncerConsoleTests : IDisposable
{
    private const string Database = PgBouncerServer.Database;

    private readonly TempDirectory _directory = TempDirectory.Create("pooler");
    private readonly ScaledTimeouts _clock = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("md5", false)]
    [InlineData("scram-sha-256", false)]
    [InlineData("scram-sha-256", true)]
    public async Task PausesAndResumes_WithTheRightPasswordOnly(string method, bool useSocket)
    {
        await using var pooler = await StartAsync($"auth_type = {method}");
        var address = (useSocket ? SqlAddress.ParseSocket(pooler.SocketPath) : SqlAddress.Parse(pooler.Address))!;
        await using var console = Connect(address, []);
        await using var intruder = Connect(address, new() { ["password"] = "wrong" });

        await console.BeginPauseAsync([Database], Token);
        var paused = await console.GetDatabasesAsync(Token);
        await console.ResumeAsync([Database], Token);
        await console.ResumeAsync([Database], Token);
        await console.ResumeAsync(["no \"such\" database"], Token);
        var error = await Assert.ThrowsAsync<PgBouncerException>(() => intruder.ReloadAsync([], Token));

        Assert.Equal([new PooledDatabase(Database, new("127.0.0.1", 1), Connections: 0, IsPaused: true)], paused);
        Assert.False((await pooler.GetDatabaseAsync()).IsPaused);
        Assert.False(error.IsUnreachable, error.Message);
        Assert.Contains("authentication failed", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("disable")]
    [InlineData("require")]
    public async Task NoticesTheExitOfThePooler_BetweenCommands(string sslMode)
    {
        var certificates = TestCertificates.Create(_directory.CreateSubdirectory("tls"));
        await using var pooler = await StartAsync(
            $"""
            client_tls_sslmode = allow
            client_tls_cert_file = {certificates.ServerCertificate}
            client_tls_key_file = {certificates.ServerKey}
            """
        );
        await using var console = Connect(SqlAddress.Parse(pooler.Address)!, new() { ["sslmode"] = sslMode });
        var timeout = TimeSpan.FromSeconds(30);

        // Both a command and a reconnection can follow a wait that has not ended.
        foreach (var reconnects in (bool[])[false, false, true])
        {
            await (reconnects ? console.DisposeAsync() : ValueTask.CompletedTask);
            await Eventually.HoldsAsync("a wait is pending", timeout, PollAndBeginWaitAsync, Token);
        }

        await pooler.Process.KillAsync();

        await console.WaitForInputAsync().WaitAsync(timeout, Token);

        // After a spurious wakeup, the test queries the pooler again, as the agent does.
        async Task<bool> PollAndBeginWaitAsync()
        {
            Assert.Single(await console.GetDatabasesAsync(Token));
            return !console.WaitForInputAsync().IsCompleted;
        }
    }

    [Fact]
    public async Task VerifiesTheCertificate()
    {
        var certificates = TestCertificates.Create(_directory.CreateSubdirectory("tls"));
        var others = TestCertificates.Create(_directory.CreateSubdirectory("other"));
        await using var pooler = await StartAsync(
            $"""
            auth_type = scram-sha-256
            client_tls_sslmode = require
            client_tls_cert_file = {certificates.ServerCertificate}
            client_tls_key_file = {certificates.ServerKey}
            """
        );
        var address = SqlAddress.Parse(pooler.Address)!;
        await using var trusting = Connect(address, VerifyWith(certificates));
        await using var distrusting = Connect(address, VerifyWith(others));

        Assert.Single(await trusting.GetDatabasesAsync(Token));
        var error = await Assert.ThrowsAsync<PgBouncerException>(() => distrusting.GetDatabasesAsync(Token));
        Assert.Contains("not trusted", error.Message, StringComparison.Ordinal);

        static JsonObject VerifyWith(TestCertificates authority) =>
            new() { ["sslmode"] = "verify-full", ["sslrootcert"] = authority.CaCertificate };
    }

    [Theory]
    [InlineData("127.0.0.1", "trust", false)]
    [InlineData("127.0.0.1, 192.0.2.1", "trust", true)]
    [InlineData("127.0.0.1, 192.0.2.1", "md5", false)]
    public async Task ReportsAPoolerThatAdmitsRemoteClients(string addresses, string method, bool isReported)
    {
        await using var pooler = await StartAsync($"listen_addr = {addresses}\nauth_type = {method}");
        var address = SqlAddress.Parse(pooler.Address)!;
        await using var console = Connect(address, []);
        var section = new JsonObject { ["pgbouncer"] = PgBouncerServer.BuildSection(local: null, [pooler]) };
        var options = PgBouncerOptions.Read(new JsonObject { ["haagent"] = section })!;

        var report = await new PoolerCheck(address, options).RunAsync(console, leader: null, Token);

        Assert.Equal(isReported, report.Findings.Any(finding => finding.Id == "trust_authentication"));
    }

    [Fact]
    public async Task ReportsClientsThatWaitForALoginToTheServer()
    {
        // The pooler's database points to a port on which nothing listens.
        await using var pooler = await StartAsync("server_login_retry = 60");
        var leader = new SqlAddress("127.0.0.1", 1);
        var address = SqlAddress.Parse(pooler.Address)!;
        await using var console = Connect(address, []);
        var section = new JsonObject { ["pgbouncer"] = PgBouncerServer.BuildSection(local: null, [pooler]) };
        var check = new PoolerCheck(address, PgBouncerOptions.Read(new JsonObject { ["haagent"] = section })!);
        await using var client = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={pooler.Port};Database={Database};Username={PgBouncerServer.AdminUser};SSL Mode=Disable;GSS Encryption Mode=Disable;Password={PgBouncerServer.AdminPassword};Timeout=60"
        );

        var login = client.OpenAsync(Token);

        await Eventually.HoldsAsync(
            "the check reports the wait",
            TimeSpan.FromSeconds(30),
            async () =>
                (await check.RunAsync(console, leader, Token)).Findings.Any(finding =>
                    finding.Id == "pooler_no_server"
                ),
            TestContext.Current.CancellationToken
        );
        await pooler.Process.KillAsync();
        await Assert.ThrowsAnyAsync<NpgsqlException>(() => login);
    }

    [Fact]
    public async Task LeavesThePauseOfTheWholePooler()
    {
        await using var pooler = await StartAsync();
        await using var console = Connect(SqlAddress.Parse(pooler.Address)!, []);
        await pooler.RunAsync("PAUSE");

        await console.BeginPauseAsync([Database], Token);
        await console.ResumeAsync([Database], Token);

        // This command fails unless the pooler is still paused.
        await pooler.RunAsync("RESUME");
        Assert.False((await pooler.GetDatabaseAsync()).IsPaused);
    }

    [Theory]
    [InlineData("server_login_retry", "0.001", "1")]
    [InlineData("server_login_retry", "0", "0")]
    public async Task RestoresOnlyItsOwnTemporarySettings(string name, string value, string expected)
    {
        await using var pooler = await StartAsync();
        await using var console = Connect(SqlAddress.Parse(pooler.Address)!, []);
        await pooler.RunAsync($"SET {name} = '{value}'");

        await console.RestoreSettingsAsync(await console.GetSettingsAsync(Token), Token);

        Assert.Equal(expected, (await console.GetSettingsAsync(Token))[name]);
    }

    [Fact]
    public async Task TimesOutAndReconnects_WhenThePoolerHangs()
    {
        await using var pooler = await StartAsync();
        await using var console = Connect(SqlAddress.Parse(pooler.Address)!, []);
        await console.ReloadAsync([], Token);

        pooler.Process.Freeze();
        _clock.Factor = 0.1;
        var duringCommand = await Assert.ThrowsAsync<PgBouncerException>(() => console.ReloadAsync([], Token));
        var duringLogin = await Assert.ThrowsAsync<PgBouncerException>(() => console.ReloadAsync([], Token));
        _clock.Factor = ScaledTimeouts.Generous;
        pooler.Process.Thaw();

        Assert.True(duringCommand.IsUnreachable && duringLogin.IsUnreachable);
        Assert.Single(await console.GetDatabasesAsync(Token));
    }

    private Task<PgBouncerServer> StartAsync(string settings = "") =>
        PgBouncerServer.StartAsync(_directory.GetFilePath("p"), superuserPassword: "unused", settings);

    private PgBouncerConsole Connect(SqlAddress address, JsonObject login)
    {
        login["username"] = PgBouncerServer.AdminUser;
        login["password"] ??= PgBouncerServer.AdminPassword;
        return new PgBouncerConsole(address, UserCredentials.Read(login, "test"), _clock);
    }

    /// <summary>
    /// Scales the console's timeout, so that the tests neither wait for it nor fail on a busy machine.
    /// </summary>
    private sealed class ScaledTimeouts : TimeProvider
    {
        public const double Generous = 30;

        public double Factor { get; set; } = Generous;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime * Factor, period);
    }
}
