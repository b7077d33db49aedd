using HaAgent.Configuration.Local;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Settings;
using HaAgent.Registration;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Settings;

/// <summary>
/// Tests that an invalid setting in the dynamic configuration falls back to its last valid value, which the agent
/// caches in <c>patroni.dynamic.json</c>.
/// </summary>
public sealed class LastGoodSettingsTests : IDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("last-good");
    private readonly CapturedLog _log = new();

    private string Cache => _directory.GetFilePath("patroni.dynamic.json");

    public void Dispose()
    {
        _log.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task KeepsTheLastGoodValue_AcrossARestart()
    {
        const string Invalid = """{"ttl":99999999,"loop_wait":3,"postgresql":{"parameters":[]}}""";
        const string Effective = """{"ttl":50,"loop_wait":3,"postgresql":{"parameters":{"archive_command":"a"}}}""";
        var settings = Open();
        settings.Accept(new("""{"ttl":50,"postgresql":{"parameters":{"archive_command":"a"}}}""", new(1)));
        settings.Accept(new(Invalid, new(2)));
        settings.Accept(new(Invalid, new(3)));
        Assert.Equal(2, _log.GetLines(LogLevel.Error).Length);
        await SaveAsync(settings, Effective);

        var restarted = Open();
        restarted.Accept(new(Invalid, new(3)));

        Assert.Equal(Effective, restarted.DynamicJson);
        Assert.Equal(
            ["ttl", "postgresql.parameters"],
            restarted.Current.InvalidSettings.Select(setting => setting.Key)
        );
    }

    [Fact]
    public async Task IsIneligibleToLead_UntilBaseBackupProvidesLastGoodValue()
    {
        var settings = Open();
        settings.Accept(new("""{"synchronous_mode":"qorum","ttl":50}""", new(1)));
        Assert.Single(settings.Current.Unsupported);

        File.WriteAllText(Cache, """{"synchronous_mode":"quorum"}""");
        await SaveAsync(settings, """{"synchronous_mode":"quorum","ttl":50}""");

        Assert.Empty(settings.Current.Unsupported);
        Assert.Equal(SyncMode.Quorum, settings.Current.Sync.Mode);
    }

    [Theory]
    [InlineData("""{"x":[VALUES],"pause":true,"postgresql":{"use_slots":false}}""", "x")]
    [InlineData("""{"pause":true,"postgresql":{"x":[VALUES],"use_slots":false}}""", "postgresql.x")]
    [InlineData("""{"pause":false,KEYS,"pause":true,"postgresql":{"use_slots":false}}""", "")]
    public void ReadsOnlyTheSettings_WhenUnknownKeysMakeTheDocumentHuge(string template, string invalidKey)
    {
        File.WriteAllText(Cache, Inflate(template));
        var settings = Open();

        settings.Accept(new(Inflate(template), new(1)));

        Assert.Equal("""{"pause":true,"postgresql":{"use_slots":false}}""", settings.DynamicJson);
        Assert.Equal(invalidKey, string.Join(' ', settings.Current.InvalidSettings.Select(setting => setting.Key)));
        Assert.Empty(settings.Current.Unsupported);
    }

    [Fact]
    public void KeepsTheLastGoodValue_WhenASettingIsTooLarge()
    {
        var settings = Open();
        settings.Accept(new("""{"postgresql":{"pg_hba":["local all all peer"]}}""", new(1)));

        settings.Accept(new(Inflate("""{"postgresql":{"pg_hba":[VALUES]},"ttl":50}"""), new(2)));

        Assert.Equal("""{"postgresql":{"pg_hba":["local all all peer"]},"ttl":50}""", settings.DynamicJson);
        Assert.StartsWith(
            "postgresql.pg_hba: is too large",
            Assert.Single(settings.Current.InvalidSettings).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Starts_WhenTheCachedCopyIsInvalid()
    {
        File.WriteAllText(Cache, """{"ttl":99999999,"x":"\ud800","standby_cluster":["h"]}""");

        var settings = Open("{ttl: 45}").Current;

        Assert.Equal(TimeSpan.FromSeconds(45), settings.Ttl);
        Assert.Single(settings.Unsupported);
    }

    [Fact]
    public async Task Revalidates_WhenParameterCatalogBecomesKnown()
    {
        var settings = Open();
        settings.Accept(new("""{"postgresql":{"parameters":{"work_mem":"banana"}}}""", new(1)));
        var catalog = new WorkMemCatalog();
        settings.Catalog = () => catalog;

        await SaveAsync(settings, """{"postgresql":{"parameters":{}}}""");

        Assert.Equal("postgresql.parameters.work_mem", Assert.Single(settings.Current.InvalidSettings).Key);
    }

    [Fact]
    public void RefusesAnInvalidBootstrapSection_OnlyWithoutACachedCopy()
    {
        const string Dcs = "{postgresql: {parameters: [a]}}";
        var error = Assert.Throws<ConfigurationException>(() => Open(Dcs));
        Assert.Equal("bootstrap.dcs.postgresql.parameters", error.Setting);
        Assert.Empty(Open("{postgresql: {parameters: {wal_keep_size: 0}}}").Current.InvalidSettings);

        File.WriteAllText(Cache, """{"ttl":50}""");

        Assert.Equal(TimeSpan.FromSeconds(50), Open(Dcs).Current.Ttl);
        Assert.Contains(error.Message, _log.GetLines(LogLevel.Warning));
    }

    private Task SaveAsync(SettingsSource settings, string expected)
    {
        settings.SaveIfChanged();
        return Eventually.HoldsAsync(
            $"the cached copy is {expected}",
            TimeSpan.FromSeconds(20),
            () => File.Exists(Cache) && File.ReadAllText(Cache) == expected,
            TestContext.Current.CancellationToken
        );
    }

    private static string Inflate(string template) =>
        template
            .Replace("VALUES", string.Join(',', Enumerable.Repeat("\"a\"", 30_000)), StringComparison.Ordinal)
            .Replace(
                "KEYS",
                string.Join(',', Enumerable.Range(0, 30_000).Select(i => $"\"k{i}\":1")),
                StringComparison.Ordinal
            );

    private SettingsSource Open(string dcs = "{}")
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
            postgresql: {data_dir: '{{_directory.Path}}', listen: '127.0.0.1:5432'}
            """
        );
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _directory.Path };
        return new SettingsSource(
            AgentOptions.Load(LocalConfiguration.Load(file, environment, AgentSchema.Local), environment),
            _log
        );
    }
}
