using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using HaAgent.Postgres;
using HaAgent.Testing;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Rest.Security;

/// <summary>
/// Checks how <c>haagent.commands_from_dcs: false</c> filters the dynamic configuration before it is applied.
/// </summary>
public sealed class DcsCommandsTests : IDisposable, ISettingsUser
{
    private const string Forbidden = "haagent: {commands_from_dcs: false}";

    private const string Document = """
        {"ttl":40,"postgresql":{"before_stop":"/bin/evil","parameters":{"archive_command":"evil","work_mem":"8MB"}}}
        """;

    private readonly TempFolder _folder = TempFolder.Create("commands");
    private readonly WrittenLog _log = new();
    private readonly TaskCompletionSource _reloaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private PostgresEffectiveConfiguration? _server;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Fact]
    public void IgnoresCommandsAndReportsThemOnce()
    {
        var settings = Open(Forbidden);
        settings.Accept(new ConfigDocument(Document, new(1)));
        settings.Accept(new ConfigDocument(Document, new(2)));

        Assert.Empty(settings.Current.Commands.BeforeStop);
        Assert.DoesNotContain("archive_command", _server!.Parameters(isPrimary: true).Keys);
        Assert.Equal("8MB", _server.Parameters(isPrimary: true)["work_mem"]);
        Assert.Contains("postgresql.before_stop", Assert.Single(_log.Of(LogLevel.Warning)), StringComparison.Ordinal);
        Assert.Contains("WAL", Assert.Single(_log.Of(LogLevel.Error)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeepsTheWholeDocumentForRepairingTheDcs()
    {
        var settings = Open(Forbidden);
        settings.Accept(new ConfigDocument(Document, new(1)));
        Assert.Equal(Document, settings.DynamicJson);

        settings.SaveIfChanged();
        var cache = _folder.File("patroni.dynamic.json");
        await Eventually.HoldsAsync("the cache is written", TimeSpan.FromSeconds(60), () => File.Exists(cache), Stop);
        Assert.Equal(Document, await File.ReadAllTextAsync(cache, Stop));
    }

    [Fact]
    public void IgnoresCommandsInTheCachedCopy()
    {
        File.WriteAllText(_folder.File("patroni.dynamic.json"), Document);
        var settings = Open(Forbidden);
        Assert.Equal(TimeSpan.FromSeconds(40), settings.Current.Ttl);
        Assert.Empty(settings.Current.Commands.BeforeStop);
        Assert.DoesNotContain("evil", settings.Dynamic.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public void AppliesACommand_WhileItEqualsTheLocalBootstrapSection()
    {
        var settings = Open(Forbidden + "\nbootstrap: {dcs: {postgresql: {before_stop: /bin/good}}}");
        settings.Accept(new ConfigDocument("""{"postgresql":{"before_stop":"/bin/good"}}""", new(1)));
        Assert.Equal(["/bin/good"], settings.Current.Commands.BeforeStop);
        settings.Accept(new ConfigDocument(Document, new(2)));
        Assert.Empty(settings.Current.Commands.BeforeStop);
    }

    [Fact]
    public void StaysAStandbyCluster_WhenItsOnlySourceIsIgnored()
    {
        var settings = Open(Forbidden);
        settings.Accept(new ConfigDocument("""{"standby_cluster":{"restore_command":"evil"}}""", new(1)));
        Assert.NotNull(settings.Current.Standby);
        Assert.NotEqual("evil", _server!.RecoveryConf["restore_command"]);
    }

    [Fact]
    public void KeepsALogicalSlot_WhenItsPluginIsIgnored()
    {
        var settings = Open(Forbidden);
        settings.Accept(new ConfigDocument("""{"slots":{"s":{"database":"d","plugin":"evil"}}}""", new(1)));
        Assert.Empty(settings.Current.PermanentSlots);
        Assert.Equal([new KeptSlot("s")], settings.Current.KeptSlots);
    }

    [Fact]
    public async Task DropsCommands_WhenAReloadForbidsThem()
    {
        var settings = Open("");
        settings.Accept(new ConfigDocument(Document, new(1)));
        Assert.Equal(["/bin/evil"], settings.Current.Commands.BeforeStop);
        await ReloadAsync(settings, Forbidden);
        Assert.Empty(settings.Current.Commands.BeforeStop);
        Assert.DoesNotContain("archive_command", _server!.Parameters(isPrimary: true).Keys);
    }

    [Theory]
    [InlineData("haagent: {commands_from_dcs: flase}", "")]
    [InlineData("", "authentication: 'admin:pw'")]
    public async Task RefusesAReload_WhenASecuritySettingIsNotUnderstood(string more, string restapi)
    {
        var settings = Open(Forbidden);
        await ReloadAsync(settings, more, restapi);
        Assert.StartsWith("The local configuration was not reloaded", Assert.Single(_log.Of(LogLevel.Error)));
        Assert.Null(_server);
    }

    void ISettingsUser.ReloadBegins() => _server = null;

    void ISettingsUser.Configure(PostgresOptions local, JsonObject dynamicConfig) =>
        _server = PostgresEffectiveConfiguration.Build(local, dynamicConfig);

    Task ISettingsUser.TakeOverAsync(AgentOptions reloaded) => Task.CompletedTask;

    void ISettingsUser.ReloadEnds() => _reloaded.SetResult();

    private SettingsSource Open(string more)
    {
        Write(more, restapi: "");
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _folder.File("run") };
        var local = LocalConfiguration.Load(_folder.File("haagent.yml"), environment);
        return new SettingsSource(AgentOptions.Load(local, environment), _log) { User = this };
    }

    private Task ReloadAsync(SettingsSource settings, string more, string restapi = "")
    {
        Write(more, restapi);
        settings.ReloadLocal();
        return _reloaded.Task.WaitAsync(TimeSpan.FromSeconds(60), Stop);
    }

    private void Write(string more, string restapi) =>
        File.WriteAllText(
            _folder.File("haagent.yml"),
            $$"""
            name: a
            scope: demo
            etcd3: {host: '127.0.0.1:1'}
            restapi: {listen: '127.0.0.1:8008', {{restapi}}}
            postgresql: {listen: '127.0.0.1:5432', data_dir: '{{_folder.Path}}'}
            {{more}}
            """
        );
}
