using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Provisioning.Bootstrapping;

public class InitialHbaTests
{
    private const string NoPassword = """{"postgresql": {"authentication": {"superuser": {"password": null}}}}""";
    private const string Admin = """{"postgresql": {"authentication": {"superuser": {"username": "The Admin"}}}}""";
    private const string Passwords = """{"bootstrap": {"pg_hba": ["local all all md5", "host all all all md5"]}}""";

    [Theory]
    [InlineData]
    [InlineData(Passwords, Admin)]
    [InlineData(Passwords, NoPassword)]
    [InlineData(Admin, NoPassword, """{"postgresql": {"pg_ident": ["other a b"]}}""")]
    [InlineData("""{"bootstrap": {"pg_hba": ["local all all reject", "host all all all reject"]}}""")]
    [InlineData("""{"postgresql": {"parameters": {"password_encryption": "md5"}}}""")]
    [InlineData(Admin, NoPassword, """{"bootstrap": {"initdb": ["no-sync", {"auth-local": "peer"}]}}""")]
    public async Task TrustsNobody_ButAdmitsTheAgentItsToolsAndReplicas(params string[] patches)
    {
        await using var a = await TestServer.StartPrimaryAsync(change: Configure(patches), fresh: true);
        await using var b = await a.StartReplicaAsync("b", Configure(patches));

        await a.WaitForWalSenderAsync(b);
        await b.ProbeAsync();
        Assert.Equal("0", await a.QueryAsync("SELECT count(*) FROM pg_hba_file_rules WHERE auth_method = 'trust'"));
        Assert.False(await LogsInWithoutPasswordAsync(a, "127.0.0.1"));

        // pgBackRest logs in like this.
        Assert.True(await LogsInWithoutPasswordAsync(a, a.RootDirectory));
    }

    [Theory]
    [InlineData("""{"bootstrap": {"pg_hba": ["host all all 127.0.0.1/32 trust"]}}""", "host")]
    [InlineData("""{"bootstrap": {"initdb": ["no-sync", {"auth-host": "trust"}]}}""", "host")]
    [InlineData("""{"bootstrap": {"initdb": ["no-sync", {"auth-local": "trust"}]}}""", "local")]
    [InlineData("""{"bootstrap": {"initdb": ["no-sync", {"auth": "trust"}]}}""", "host local")]
    public async Task TrustsWhatTheFileAsksFor(string patch, string types)
    {
        await using var a = await TestServer.StartPrimaryAsync(change: Configure(patch), fresh: true);

        Assert.Equal(
            types,
            await a.QueryAsync(
                "SELECT string_agg(DISTINCT type, ' ') FROM pg_hba_file_rules WHERE auth_method = 'trust'"
            )
        );
        Assert.Equal(types != "local", await LogsInWithoutPasswordAsync(a, "127.0.0.1"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("local all all ldap\n")]
    public async Task CreatesTheFileInTheConfigDirectory_UnlessItExists(string? existing)
    {
        await using var a = await TestServer.OpenAsync(change: configuration =>
        {
            Configure(Passwords)(configuration);
            configuration["postgresql"]!["config_dir"] = $"{configuration["postgresql"]!["data_dir"]}-etc";
        });
        var file = Path.Join(Directory.CreateDirectory(a.Options.ConfigDirectory).FullName, "pg_hba.conf");
        if (existing is not null)
        {
            await File.WriteAllTextAsync(file, existing, TestServer.Cancellation);
        }

        TestServer.AssertSucceeded(await a.Server.InitializeAsync(TestServer.Cancellation));

        var lines = await File.ReadAllLinesAsync(file, TestServer.Cancellation);
        Assert.Equal(existing?.TrimEnd() ?? InitialHba.Header, lines[0]);
        Assert.Single(lines, "host all all all md5");
    }

    [Theory]
    [InlineData("..")]
    [InlineData("")]
    public async Task CreatesNothing_WhenTheAgentHasNeitherAPasswordNorASocket(string directory)
    {
        var patch = $$$"""{"postgresql": {"parameters": {"unix_socket_directories": "{{{directory}}}"} } }""";
        await using var a = await TestServer.OpenAsync(change: Configure(NoPassword, patch));

        var result = await a.Server.InitializeAsync(TestServer.Cancellation);

        Assert.Contains("an absolute path in unix_socket_directories", result.Detail, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Join(a.Options.DataDirectory, "PG_VERSION")));
    }

    /// <summary>Leaves <c>pg_hba.conf</c> to initdb, uses TCP, and runs a <c>post_bootstrap</c> that logs in.</summary>
    private static Action<JsonObject> Configure(params string[] patches) =>
        configuration =>
        {
            var section = configuration["postgresql"]!.AsObject();
            section.Remove("pg_hba");
            section.Remove("use_unix_socket");
            configuration["bootstrap"]!["post_bootstrap"] = $"{Psql} -Xw -c SELECT --dbname";
            foreach (var patch in patches)
            {
                MergePatch.Apply(configuration, JsonNode.Parse(patch)!.AsObject());
            }
        };

    private static string Psql => Path.Join(PostgresInstallation.BinDirectory, "psql");

    private static async Task<bool> LogsInWithoutPasswordAsync(TestServer server, string host)
    {
        var login =
            $"host={host} port={server.Options.Port} user='{server.Options.Superuser.Username}' dbname=postgres";
        var result = await CommandRunner.RunAsync(Psql, ["-Xw", "-c", "SELECT", login], TestServer.WaitTimeout);
        return result.ExitCode == 0;
    }
}
