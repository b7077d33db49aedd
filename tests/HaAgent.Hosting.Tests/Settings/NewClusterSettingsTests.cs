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
