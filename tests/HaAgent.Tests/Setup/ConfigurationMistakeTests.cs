using HaAgent.Configuration.Ctl;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Yaml;
using HaAgent.Dcs;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Registration;

namespace HaAgent.Tests.Setup;

/// <summary>
/// A mistake stops the validation and a reload, but neither <c>haagentctl</c> nor the start of an existing member.
/// </summary>
public sealed class ConfigurationMistakeTests : IDisposable
{
    private const string Users = "postgresql.authentication";

    private readonly ConfigurationHarness _harness = new();

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData("bootstrap: {dcs: {Synchronous_mode: true}}", "bootstrap.dcs.Synchronous_mode")]
    [InlineData("bootstrap: {dcs: {synchronous-mode: quorum}}", "bootstrap.dcs.synchronous-mode")]
    [InlineData("bootstrap: {dcs: {syncronous_mode_strict: on}}", "bootstrap.dcs.syncronous_mode_strict")]
    [InlineData("bootstrap: {dcs: {sync_node_count: 2}}", "bootstrap.dcs.sync_node_count")]
    [InlineData("bootstrap: {dcs: {postgresql: {synchronous_mode: on}}}", "bootstrap.dcs.postgresql.synchronous_mode")]
    [InlineData("bootstrap: {synchronous_mode: true}", "bootstrap.synchronous_mode")]
    [InlineData("bootstrap: {standby_cluster: {host: east}}", "bootstrap.standby_cluster")]
    [InlineData("{synchronous_mode: true, bootstrap: {dcs: {synchronous_mode: false}}}", "synchronous_mode")]
    [InlineData("postgresql: {synchronous_mode: true}", "postgresql.synchronous_mode")]
    [InlineData("postgresql: {parameters: {synchronous_mode: on}}", "postgresql.parameters.synchronous_mode")]
    [InlineData("postgresql: {archive_mode: on}", "postgresql.archive_mode")]
    [InlineData("postgresql: {Parameters: {archive_command: x}}", "postgresql.Parameters.archive_command")]
    [InlineData("postgresql: {parameters: {archive_comand: x}}", "postgresql.parameters.archive_comand")]
    [InlineData("postgresql: {parameters: {archive-mode: on}}", "postgresql.parameters.archive-mode")]
    [InlineData("bootstrap: {dcs: {synchronous_commit: remote_apply}}", "bootstrap.dcs.synchronous_commit")]
    [InlineData("dcs: {maximum_lag_on_failover: 0}", "dcs.maximum_lag_on_failover")]
    [InlineData("bootstrap.dcs.synchronous_mode: true", "bootstrap.dcs.synchronous_mode")]
    [InlineData("tags: {synchronous_mode: true}", "tags.synchronous_mode")]
    [InlineData("tags: {no_failover: true}", "tags.no_failover")]
    [InlineData("tags: {nofailover: false, nofialover: true}", "tags.nofialover")]
    [InlineData("tags: {NoSync: yes}", "tags.NoSync")]
    [InlineData("tags: {failover-priority: 0}", "tags.failover-priority")]
    [InlineData("tag: {nofailover: true}", "tag.nofailover")]
    [InlineData("nofailover: true", "nofailover")]
    [InlineData("watchdog: {tags: {nofailover: true}}", "watchdog.tags.nofailover")]
    [InlineData("bootstrap: {dcs: {tags: {nosync: true}}}", "bootstrap.dcs.tags.nosync")]
    public Task Refuses_WhenAProtectionHasNoEffect(string patch, string key)
    {
        var line = Write(patch).FindIndex(text => IsLineOf(text, key)) + 1;
        return AssertMistakeAsync($"haagent.yml, line {line}: {key}: has no effect");
    }

    [Fact]
    public async Task Refuses_MoreKeysThanTheLimit()
    {
        Write($"tool: {{{string.Join(", ", Enumerable.Range(0, 20_000).Select(number => $"k{number}: 1"))}}}");
        Assert.Contains("keys, and the limit is 20000", await _harness.ValidateAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public Task Refuses_StrictModeWhileTheModeIsOff()
    {
        Write("bootstrap: {dcs: {synchronous_mode: off, synchronous_mode_strict: true}}");
        return AssertMistakeAsync("synchronous_mode_strict: protects nothing, because synchronous_mode is off");
    }

    [Theory]
    [InlineData("bootstrap: {dcs: {synchronous_mode_strict: true}}")]
    [InlineData("{synchronous_mode: on, bootstrap: {dcs: {synchronous_mode: true}}}")]
    [InlineData("{maximum_lag_on_failover: 1048576, postgresql: {tags: {nofailover: false}}}")]
    [InlineData("tags: {upstream: true, failover: true, async: true, standby_cluster: true, no_stream: false}")]
    [InlineData("postgresql: {parameters: {archive_timeout: 60, archive_library: '', synchronous_commit: local}}")]
    [InlineData("backup_tool: {nosync: true, synchronous_mode: true}")]
    [InlineData("postgresql: {basebackup: {no-sync: true}, parameters: {fsync: on, synchronous_commit: on}}")]
    [InlineData("postgresql: {parameters: {ARCHIVE_MODE: on, ext.nosync: on}}")]
    public async Task Accepts_OtherKeysAndHarmlessCopies(string patch)
    {
        Write(patch);
        Assert.Equal(("", ""), (await _harness.ValidateAsync(), await _harness.ReloadAsync()));
    }

    [Theory]
    [InlineData("tags:\n  nofailover: true\ntags:\n  clonefrom: true\n", "discards tags.nofailover in line")]
    [InlineData("bootstrap:\n  dcs:\n    loop_wait: 5\n", "discards bootstrap.dcs.ttl in line")]
    [InlineData("tags:\n  a: b\n\u00a0\u00a0clonefrom: true\n", "no-break space")]
    [InlineData("tags: {nofailover:true}\n", "tags.nofailover: has no effect")]
    public Task Refuses_PastedText(string text, string expected)
    {
        Write("{}");
        File.AppendAllText(_harness.File, text);
        return AssertMistakeAsync(expected);
    }

    [Theory]
    [InlineData("012345")]
    [InlineData("0x1F2E")]
    [InlineData("0b1011")]
    [InlineData("77_000")]
    [InlineData("+76543")]
    [InlineData("77:30:15")]
    [InlineData("7654.10")]
    [InlineData("7.0e+3")]
    [InlineData("Off")]
    [InlineData("YES")]
    [InlineData("NULL")]
    [InlineData("~")]
    [InlineData("#hunter2")]
    [InlineData("&hunter2")]
    public async Task Refuses_APasswordThatYamlConverts(string text)
    {
        WriteSecret("postgresql: {authentication: {replication: {password: SECRET}}}", text);
        await AssertMistakeAsync($"{Users}.replication.password: without quotes");
        var message = (await _harness.ValidateAsync()).Replace(_harness.File, "", StringComparison.Ordinal);
        Assert.Contains("An existing cluster", message, StringComparison.Ordinal);
        Assert.DoesNotContain(text, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("restapi: {authentication: {username: a, password: SECRET}}", "restapi.authentication.password")]
    [InlineData("etcd3: {username: a, password: SECRET}", "etcd3.password")]
    [InlineData("consul: {acl_token: SECRET, host: a}", "consul.acl_token")]
    [InlineData("haagent: {webhooks: [{url: 'http://a', secret: SECRET}]}", "haagent.webhooks.0.secret")]
    [InlineData("postgresql: {authentication: null, superuser: {password: SECRET}}", "postgresql.superuser.password")]
    public void FindsEveryKindOfSecret(string patch, string path)
    {
        WriteSecret(patch, "012345");
        Assert.Contains($"{path}: without quotes", Assert.Single(Load().Mistakes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("12345", "12345")]
    [InlineData("'012345'", "012345")]
    [InlineData("!!str 012345", "012345")]
    [InlineData("2024-01-02", "2024-01-02")]
    [InlineData("089", "089")]
    [InlineData("# none", null)]
    public void Accepts_APasswordThatIsReadAsWritten(string text, string? expected)
    {
        WriteSecret("postgresql: {authentication: {superuser: {password: SECRET}}}", text);
        Assert.Empty(Load().Mistakes);
        Assert.Equal(expected, Load().GetText($"{Users}.superuser.password"));
    }

    [Theory]
    [InlineData("'a'")]
    [InlineData("null")]
    public void Accepts_WhatALaterFileOverrides(string password)
    {
        WriteSecret("{tags: {a: b}, postgresql: {authentication: {superuser: {password: SECRET}}}}", "012345");
        File.WriteAllText(
            Path.Join(_harness.DirectoryPath, "later.yml"),
            $"tags: {{a: c}}\npostgresql:\n  authentication:\n    superuser:\n      password: {password}\n"
        );
        Assert.Empty(Load(_harness.DirectoryPath).Mistakes);
    }

    [Fact]
    public void NamesTheVariable_WhenTheYamlIsInline()
    {
        _harness.Environment["PATRONI_CONFIGURATION"] = "name: a\nname: b";
        var mistake = Assert.Single(LocalConfiguration.Load(null, _harness.Environment, AgentSchema.Local).Mistakes);
        Assert.StartsWith("PATRONI_CONFIGURATION, line 2: name appears", mistake, StringComparison.Ordinal);
    }

    [Fact]
    public void ReloadNoticesACorrection_ThatChangesNoValue()
    {
        const string Patch = "postgresql: {authentication: {superuser: {password: SECRET}}}";
        WriteSecret(Patch, "012345");
        var running = Load();
        Assert.Null(running.Reload());
        WriteSecret(Patch, "'5349'");
        Assert.Empty(running.Reload()!.Mistakes);
    }

    [Theory]
    [InlineData("{ttl: 30}", "{ttl: 40}", null)]
    [InlineData("{ttl: 40}", "{ttl: 40}", null)]
    [InlineData("{synchronous_mode: true}", "{}", " -s synchronous_mode=true")]
    [InlineData("{ttl: null, loop_wait: 5}", "{ttl: 30}", " -s loop_wait=5")]
    [InlineData("{postgresql: {parameters: {jit: 'on'}}}", "{}", """ -s 'postgresql.parameters.jit="on"'""")]
    [InlineData("{postgresql: {parameters: {archive_command: 'push hunter2'}}}", "{}", "")]
    public void PrintsTheCommand_ForAChangeOfBootstrapDcs(string change, string inEffect, string? options)
    {
        var earlier = BootstrapSchema.Dcs.Read(_harness.Valid);
        Write($"bootstrap: {{dcs: {change}}}");
        var found = BootstrapChange.Find(earlier, Load(), Yaml11.Parse(inEffect, "test")!.AsObject());
        Assert.Equal(options is null ? null : $"haagentctl edit-config demo{options}", found?.Command);
    }

    private static bool IsLineOf(string text, string key) =>
        text.StartsWith($"{key}:", StringComparison.Ordinal)
        || (text.TrimStart().StartsWith($"{key.Split('.')[^1]}:", StringComparison.Ordinal) && key.Contains('.'));

    private LocalConfiguration Load(string? path = null) =>
        LocalConfiguration.Load(path ?? _harness.File, _harness.Environment, AgentSchema.Local);

    /// <summary>Writes the valid file with a patch in block style, and returns its lines.</summary>
    private List<string> Write(string patch)
    {
        var root = _harness.Valid;
        MergePatch.Apply(root, Yaml11.Parse(patch, "test")!.AsObject());
        File.WriteAllText(_harness.File, Yaml11Writer.WriteBlock(root));
        return [.. File.ReadLines(_harness.File)];
    }

    private void WriteSecret(string patch, string text) =>
        File.WriteAllLines(
            _harness.File,
            Write(patch).Select(line => line.Replace("SECRET", text, StringComparison.Ordinal))
        );

    private async Task AssertMistakeAsync(string expected)
    {
        Assert.Contains(expected, await _harness.ValidateAsync(), StringComparison.Ordinal);
        Assert.Contains(expected, await _harness.ReloadAsync(), StringComparison.Ordinal);
        Assert.Equal("", await _harness.StartAsync());
        var ctl = CtlConfiguration.Load(_harness.File, _harness.Environment, DcsFactory.Sections);
        Assert.Equal("demo", (string?)ctl.Root["scope"]);
    }
}
