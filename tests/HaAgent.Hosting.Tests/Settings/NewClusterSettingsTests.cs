using HaAgent.Configuration.Local;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Server.Persistence;
using HaAgent.Registration;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Settings;

/// <summary>Tests which settings a cluster gets if the DCS has none.</summary>
public sealed class NewClusterSettingsTests : IDisposable
{
    private const string Cache = "patroni.dynamic.json";
    private const string Names = "synchronous_standby_names";
    private const string Standby = "{standby_cluster: {host: east}}";

    private readonly TempDirectory _directory = TempDirectory.Create("new-cluster");

    private string Data => _directory.CreateSubdirectory("data");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("{}", """{"synchronous_mode":true}""")]
    [InlineData("{synchronous_mode: null}", """{"synchronous_mode":true}""")]
    [InlineData("{synchronous_mode: false}", """{"synchronous_mode":false}""")]
    [InlineData("{synchronous_mode: quorum}", """{"synchronous_mode":"quorum"}""")]
    [InlineData("{synchronous_mode_strict: true}", """{"synchronous_mode_strict":true,"synchronous_mode":true}""")]
    [InlineData(Standby, """{"standby_cluster":{"host":"east"},"synchronous_mode":true}""")]
    public async Task SavesTheMode_BeforeTheClusterIsRegistered(string dcs, string expected)
    {
        var settings = Open(dcs);

        await settings.InitializeClusterAsync(isBootstrapped: false);

        Assert.Equal(expected, settings.DynamicJson);
        Assert.Equal(expected, Open(dcs).DynamicJson);
    }

    [Theory]
    [InlineData("cache")]
    [InlineData("damaged cache")]
    [InlineData("record")]
    [InlineData("record of another scope")]
    [InlineData("config")]
    public async Task KeepsTheModeOfAnExistingCluster_UnlessItIsBootstrappedAgain(string evidence)
    {
        if (evidence.EndsWith("cache", StringComparison.Ordinal))
        {
            Write(Cache, evidence == "cache" ? """{"ttl":40}""" : "{");
        }
        else if (evidence != "config")
        {
            await SaveRecordAsync(evidence == "record" ? "demo" : "other");
        }

        var settings = Open();
        if (evidence == "config")
        {
            settings.Accept(new("""{"ttl":40}""", new(1)));
        }

        await settings.InitializeClusterAsync(isBootstrapped: false);
        Assert.DoesNotContain("synchronous_mode", settings.DynamicJson, StringComparison.Ordinal);

        await settings.InitializeClusterAsync(isBootstrapped: true);
        Assert.Equal(SyncMode.On, settings.Current.Sync.Mode);
    }

    [Theory]
    [InlineData("postgresql.conf", $"{Names} = 'dr'", SyncMode.Off)]
    [InlineData("postgresql.conf", "include_dir 'conf.d'", SyncMode.Off)]
    [InlineData("postgresql.base.conf", "Synchronous_Standby_Names dr", SyncMode.Off)]
    [InlineData("postgresql.auto.conf", $"{Names} = 'ANY 2 (a, b)'", SyncMode.Off)]
    [InlineData("postmaster.opts", $"postgres \"-c\" \"{Names}=dr\"", SyncMode.Off)]
    [InlineData("postmaster.opts", "postgres \"--synchronous-standby-names=\" \"-i\"", SyncMode.On)]
    [InlineData("postgresql.conf", $"#{Names} = 'dr'", SyncMode.On)]
    [InlineData("postgresql.conf", $"include_dir 'conf.d'\n{Names} = ''", SyncMode.On)]
    public async Task StoresNoMode_WhenTheServerHasItsOwnStandbys(string file, string content, SyncMode expected)
    {
        Directory.CreateDirectory(Path.Combine(Data, "conf.d"));
        Write("conf.d/sync.conf", $"{Names} = 'dr'");
        Write("postmaster.pid", "");
        Write(file, content);
        var settings = Open();

        await settings.InitializeClusterAsync(isBootstrapped: false);

        Assert.Equal(expected, settings.Current.Sync.Mode);
    }

    [Theory]
    [InlineData("{postgresql: {parameters: {synchronous_standby_names: dr}}}", "")]
    [InlineData("{}", "parameters: {synchronous_standby_names: dr}")]
    [InlineData("{}", "parameters_primary: {synchronous_standby_names: dr}")]
    public async Task StoresNoMode_WhenTheFileHasItsOwnStandbys(string dcs, string local)
    {
        var settings = Open(dcs, local);

        await settings.InitializeClusterAsync(isBootstrapped: true);

        Assert.DoesNotContain("synchronous_mode", settings.DynamicJson, StringComparison.Ordinal);
    }

    [Fact]
    public async Task StoresTheMode_WhenStrictModeMeetsOwnStandbys()
    {
        var settings = Open("{synchronous_mode_strict: true}", $"parameters: {{{Names}: dr}}");

        await settings.InitializeClusterAsync(isBootstrapped: true);

        Assert.Equal(SyncMode.On, settings.Current.Sync.Mode);
    }

    [Fact]
    public async Task AnUnreadableFile_DoesNotTurnTheModeOff()
    {
        var opened = Open();

        // Permissions do not stop root, but the size does.
        await using (var file = File.Create(Path.Combine(Data, "postgresql.auto.conf")))
        {
            file.SetLength(65 << 20);
        }

        Assert.Contains("postgresql.auto.conf", Open().NewClusterObstacle, StringComparison.Ordinal);
        Assert.Null(Open("{synchronous_mode: false}").NewClusterObstacle);
        await opened.InitializeClusterAsync(isBootstrapped: false);
        Assert.Equal(SyncMode.On, opened.Current.Sync.Mode);
    }

    [Fact]
    public void ReplacesTheCacheOfARestoredBackup_BeforeTheBootstrapCompletes()
    {
        var settings = Open();
        Write(Cache, """{"pause":true}""");
        Write("postgresql.conf", $"# Do not edit this file manually!\n{Names} = 'b'");
        Write("postgresql.base.conf", "");

        settings.OnBootstrapCompleting();

        Assert.Equal("""{"synchronous_mode":true}""", Open().DynamicJson);
    }

    [Fact]
    public void KeepsAConfigurationThatPrecedesTheBootstrap()
    {
        var settings = Open();
        settings.Accept(new("""{"ttl":40}""", new(1)));

        settings.OnBootstrapCompleting();

        Assert.Equal("""{"ttl":40}""", settings.DynamicJson);
    }

    [Theory]
    [InlineData(Standby, """{"ttl":40}""", null, true, false)]
    [InlineData("{standby_cluster: {host: east, port: x}}", """{"ttl":40}""", null, true, false)]
    [InlineData(Standby, """{"ttl":40}""", "demo", false, false)]
    [InlineData(Standby, """{"ttl":40}""", "east", false, true)]
    [InlineData(Standby, """{"standby_cluster":{"host":"north"}}""", null, false, true)]
    [InlineData("{}", """{"ttl":40}""", null, false, false)]
    public async Task CacheConflictsWithStandbyCluster_OnlyWithoutANodeRecord(
        string dcs,
        string cached,
        string? recordScope,
        bool conflicts,
        bool isStandby
    )
    {
        Write(Cache, cached);
        if (recordScope is not null)
        {
            await SaveRecordAsync(recordScope);
        }

        var settings = Open(dcs);

        Assert.Equal(
            (conflicts, isStandby),
            (settings.NewClusterObstacle is not null, settings.Current.Standby is not null)
        );
    }

    [Theory]
    [InlineData("postgresql.conf", "Max_Connections = 300", """{"max_connections":300}""")]
    [InlineData("postgresql.conf", "include_dir 'conf.d'", """{"work_mem":"7MB"}""")]
    [InlineData("postgresql.auto.conf", "wal_level = 'logical'", """{"wal_level":"logical"}""")]
    [InlineData(
        "postmaster.opts",
        "postgres \"-iN\" \"300\" \"-B64\"",
        """{"max_connections":300,"shared_buffers":64}"""
    )]
    [InlineData("postmaster.opts", "postgres \"-c\" \"work-mem=9MB\"", """{"work_mem":"9MB"}""")]
    [InlineData("postgresql.conf", "wal_level = minimal\nmax_wal_senders = 0\nwal_log_hints = off", null)]
    [InlineData("postgresql.conf", "max_replication_slots = 0", """{"max_replication_slots":10}""")]
    [InlineData("postgresql.conf", "archive_command = 'put -p secret'\nmy.token = secret\nport = 1", null)]
    [InlineData("postgresql.conf", "ssl = on\nssl_key_file = '/k'\nlog_directory = '/l'", null)]
    [InlineData("postgresql.conf", $"{Names} = dr\nrecovery_target_name = x\nrecovery_min_apply_delay = 1h", null)]
    public async Task StoresTheSharedParametersOfAnAdoptedServer(string file, string content, string? expected)
    {
        CreateServer();
        Write("postmaster.pid", "");
        Write(file, content);
        var settings = Open();
        Assert.Equal(expected, GetParameters(settings));

        await settings.InitializeClusterAsync(isBootstrapped: false);
        Write("postgresql.conf", "max_connections = 50");

        Assert.Equal(expected, GetParameters(Open()));
    }

    [Fact]
    public void PrefersTheParametersThatTheFileNames()
    {
        CreateServer("max_connections = 300\nwork_mem = 7MB\nmax_wal_senders = 20");

        // The local max_wal_senders has no effect, so it must not displace the server's value.
        var settings = Open(
            "{postgresql: {parameters: {MAX_CONNECTIONS: 200}}}",
            "parameters: {work_mem: 1MB, max_wal_senders: 5}"
        );

        Assert.Equal("""{"MAX_CONNECTIONS":200,"max_wal_senders":20}""", GetParameters(settings));
    }

    [Fact]
    public void TakesOnlyHigherLimitsFromTheLastStartOfAStoppedServer()
    {
        CreateServer("max_connections = 300");
        Write("postmaster.opts", "postgres \"--fsync=off\" \"--max_connections=30\" \"--wal_level=logical\"");

        Assert.Equal("""{"max_connections":300,"wal_level":"logical"}""", GetParameters(Open()));
    }

    [Fact]
    public async Task KeepsLocalParametersInTheServersFiles()
    {
        CreateServer("hba_file = '/etc/site/hba.conf'");
        Write("postmaster.pid", "");
        Write("postmaster.opts", "postgres \"-c\" \"archive_command=put 'secret' %p\"");
        var settings = Open();

        await settings.InitializeClusterAsync(isBootstrapped: false);

        Assert.Null(GetParameters(settings));
        Assert.Contains("archive_command = 'put ''secret'' %p'", File.ReadLines(Path.Combine(Data, "postgresql.conf")));
        Assert.Contains("hba_file = '/etc/site/hba.conf'", File.ReadLines(Path.Combine(Data, "postgresql.auto.conf")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AdoptsNoParameters_WhenAnAgentHasManagedTheServer(bool hasCache)
    {
        CreateServer("max_connections = 300");
        if (hasCache)
        {
            Write(Cache, """{"ttl":40}""");
        }
        else
        {
            await SaveRecordAsync("demo");
        }

        var settings = Open();
        await settings.InitializeClusterAsync(isBootstrapped: false);

        Assert.Null(GetParameters(settings));
    }

    [Theory]
    [InlineData("", "config_dir: /nowhere", "/nowhere/postgresql.conf is missing")]
    [InlineData("include 'limits.conf'", "", "includes limits.conf, which is missing")]
    public async Task CreatesNoCluster_WhenTheParametersCannotBeRead(string content, string local, string cause)
    {
        CreateServer(content);

        var settings = Open(local: local);

        Assert.Contains(cause, settings.NewClusterObstacle, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => settings.InitializeClusterAsync(isBootstrapped: false));
    }

    private static string? GetParameters(SettingsSource settings) =>
        settings.Dynamic["postgresql"]?["parameters"]?.ToJsonString();

    private void CreateServer(string configuration = "")
    {
        Directory.CreateDirectory(Path.Combine(Data, "conf.d"));
        Write("conf.d/site.conf", "work_mem = 7MB");
        Write("PG_VERSION", "15");
        Write("postgresql.conf", configuration);
    }

    private void Write(string file, string content) => File.WriteAllText(Path.Combine(Data, file), content + "\n");

    private async Task SaveRecordAsync(string scope)
    {
        var options = LoadOptions("{}", "").Postgres;
        using var file = await NodeRecordFile.OpenAsync(
            options,
            $"/service/{scope}/",
            TimeProvider.System,
            NullLogger.Instance
        );
        var result = await file.SaveAsync(new() { SystemIdentifier = "1" }, TestContext.Current.CancellationToken);
        Assert.True(result.Succeeded, result.Detail);
    }

    private SettingsSource Open(string dcs = "{}", string local = "") =>
        new(LoadOptions(dcs, local), NullLogger.Instance);

    private AgentOptions LoadOptions(string dcs, string local)
    {
        var file = _directory.GetFilePath("haagent.yml");
        File.WriteAllText(
            file,
            $$"""
            name: a
            scope: demo
            restapi: {listen: '127.0.0.1:8008'}
            etcd3: {host: '127.0.0.1:1'}
            bootstrap: {dcs: {{dcs}} }
            postgresql:
              data_dir: '{{Data}}'
              listen: 127.0.0.1:5432
              {{local}}
            """
        );
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _directory.Path };
        return AgentOptions.Load(LocalConfiguration.Load(file, environment, AgentSchema.Local), environment);
    }
}
