using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Registration;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Settings;

/// <summary>
/// Checks how <c>haagent.commands_from_dcs: false</c> filters the dynamic configuration before it is applied.
/// </summary>
public sealed class DcsCommandsTests : IDisposable, ISettingsListener
{
    private const string Forbidden = "haagent: {commands_from_dcs: false}";

    private const string Document = """
        {"ttl":40,"postgresql":{"before_stop":"/bin/evil","parameters":{"archive_command":"evil","work_mem":"8MB"}}}
        """;

    private readonly TempDirectory _directory = TempDirectory.Create("commands");
    private readonly CapturedLog _log = new();
    private readonly TaskCompletionSource _reloaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private PostgresEffectiveConfiguration? _postgresConfiguration;

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _directory.Dispose();
        _log.Dispose();
    }

    [Fact]
    public void IgnoresCommandsAndReportsThemOnce()
    {
        var settings = Open(Forbidden);
        settings.Accept(new ConfigDocument(Document, new(1)));
        settings.Accept(new ConfigDocument(Document, new(2)));

        Assert.Empty(settings.Current.Commands.BeforeStop);
        Assert.DoesNotContain("archive_command", _postgresConfiguration!.GetParameters(isPrimary: true).Keys);
        Assert.Equal("8MB", _postgresConfiguration.GetParameters(isPrimary: true)["work_mem"]);
        Assert.Contains(
            "postgresql.before_stop",
            Assert.Single(_log.GetLines(LogLevel.Warning)),
            StringComparison.Ordinal
        );
        Assert.Contains("WAL", Assert.Single(_log.GetLines(LogLevel.Error)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeepsTheWholeDocumentForRepairingTheDcs()
    {
        var settings = Open(Forbidden);
        settings.Accept(new ConfigDocument(Document, new(1)));
        Assert.Equal(Document, settings.DynamicJson);

        settings.SaveIfChanged();
        var cache = _directory.GetFilePath("patroni.dynamic.json");
        await Eventually.HoldsAsync(
            "the cache is written",
            TimeSpan.FromSeconds(60),
            () => File.Exists(cache),
            TestToken
        );
        Assert.Equal(Document, await File.ReadAllTextAsync(cache, TestToken));
    }

    [Fact]
    public void IgnoresCommandsInTheCachedCopy()
    {
        File.WriteAllText(_directory.GetFilePath("patroni.dynamic.json"), Document);
        var settings = Open(Forbidden);
        Assert.Equal(TimeSpan.FromSeconds(40), settings.Current.Ttl);
        Assert.Empty(settings.Current.Commands.BeforeStop);
        Assert.DoesNotContain("evil", settings.Dynamic.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public void AppliesCommand_OnlyWhileItMatchesLocalBootstrapSection()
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
        Assert.NotEqual("evil", _postgresConfiguration!.RecoveryConf["restore_command"]);
    }

    [Fact]
    public void KeepsALogicalSlot_WhenItsPluginIsIgnored()
    {
        var settings = Open(Forbidden);
        settings.Accept(new ConfigDocument("""{"slots":{"s":{"database":"d","plugin":"evil"}}}""", new(1)));
        Assert.Empty(settings.Current.PermanentSlots);
        Assert.Equal([new IgnoredSlot("s")], settings.Current.IgnoredSlots);
    }

    [Fact]
    public async Task DropsCommands_WhenAReloadForbidsThem()
    {
        var settings = Open("");
        settings.Accept(new ConfigDocument(Document, new(1)));
        Assert.Equal(["/bin/evil"], settings.Current.Commands.BeforeStop);
        await ReloadAsync(settings, Forbidden);
        Assert.Empty(settings.Current.Commands.BeforeStop);
        Assert.DoesNotContain("archive_command", _postgresConfiguration!.GetParameters(isPrimary: true).Keys);
    }

    [Theory]
    [InlineData("haagent: {commands_from_dcs: flase}", "")]
    [InlineData("", "authentication: 'admin:pw'")]
    public async Task RefusesAReload_WhenASecuritySettingIsNotUnderstood(string otherSections, string restapi)
    {
        var settings = Open(Forbidden);
        await ReloadAsync(settings, otherSections, restapi);
        Assert.StartsWith("The local configuration was not reloaded", Assert.Single(_log.GetLines(LogLevel.Error)));
        Assert.Null(_postgresConfiguration);
    }

    void ISettingsListener.OnReloadStarted() => _postgresConfiguration = null;

    void ISettingsListener.ConfigurePostgres(PostgresOptions local, JsonObject dynamicConfig) =>
        _postgresConfiguration = PostgresEffectiveConfiguration.Build(local, dynamicConfig);

    Task ISettingsListener.ApplyReloadedOptionsAsync(AgentOptions reloaded) => Task.CompletedTask;

    Task ISettingsListener.ApplyCredentialsAsync(AgentOptions reloaded) => Task.CompletedTask;

    void ISettingsListener.OnReloadFinished() => _reloaded.SetResult();

    private SettingsSource Open(string otherSections)
    {
        Write(otherSections, restapi: "");
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _directory.GetFilePath("run") };
        var local = LocalConfiguration.Load(_directory.GetFilePath("haagent.yml"), environment, AgentSchema.Local);
        return new SettingsSource(AgentOptions.Load(local, environment), _log) { Listener = this };
    }

    private Task ReloadAsync(SettingsSource settings, string otherSections, string restapi = "")
    {
        Write(otherSections, restapi);
        settings.ReloadLocal();
        return _reloaded.Task.WaitAsync(TimeSpan.FromSeconds(60), TestToken);
    }

    private void Write(string otherSections, string restapi) =>
        File.WriteAllText(
            _directory.GetFilePath("haagent.yml"),
            $$"""
            name: a
            scope: demo
            etcd3: {host: '127.0.0.1:1'}
            restapi: {listen: '127.0.0.1:8008', {{restapi}}}
            postgresql: {listen: '127.0.0.1:5432', data_dir: '{{_directory.Path}}'}
            {{otherSections}}
            """
        );
}
