using HaAgent.Model.Cluster;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

/// <summary>Checks which callers may change the settings that run commands or load code.</summary>
public class CommandSettingsTests
{
    private const string Callback = """{"postgresql":{"callbacks":{"on_start":"/bin/evil"}}}""";

    private const string Stored = """
        {"ttl":30,"postgresql":{"pre_promote":"/bin/fence","parameters":{"archive_command":"cp %p /wal/%f"}},
         "standby_cluster":{"host":"10.0.0.9","restore_command":"cp /wal/%f %p"}}
        """;

    [Theory]
    [InlineData(Callback)]
    [InlineData("""{"postgresql":{"pre_promote":"/bin/evil"}}""")]
    [InlineData("""{"postgresql":{"pre_promote":null}}""")]
    [InlineData("""{"postgresql":null}""")]
    [InlineData("""{"postgresql":{"before_stop":"/bin/evil"}}""")]
    [InlineData("""{"postgresql":{"create_replica_methods":["evil"]}}""")]
    [InlineData("""{"postgresql":{"create_replica_method":["evil"]}}""")]
    [InlineData("""{"postgresql":{"pgbackrest":{"command":"/bin/evil"}}}""")]
    [InlineData("""{"postgresql":{"basebackup":[{"waldir":"/etc"}]}}""")]
    [InlineData("""{"postgresql":{"bin_dir":"/tmp"}}""")]
    [InlineData("""{"postgresql":{"bin_name":{"postgres":"evil"}}}""")]
    [InlineData("""{"postgresql":{"custom_conf":"/tmp/evil.conf"}}""")]
    [InlineData("""{"postgresql":{"recovery_conf":{"restore_command":"evil"}}}""")]
    [InlineData("""{"postgresql":{"pg_hba":["host all all all trust"]}}""")]
    [InlineData("""{"postgresql":{"pg_ident_replica":["map root postgres"]}}""")]
    [InlineData("""{"postgresql":{"parameters":{"archive_command":"evil"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"Restore_Command":"evil"}}}""")]
    [InlineData("""{"postgresql":{"parameters_primary":{"archive_library":"evil"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"shared_preload_libraries":"evil"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"dynamic_library_path":"/tmp"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"jit_provider":"evil"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"log_directory":"/etc"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"log_filename":"../postgresql.auto.conf"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"hba_file":"/tmp/hba"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"plperl.on_init":"system(1)"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"log_line_prefix":"'\narchive_command='evil"}}}""")]
    [InlineData("""{"standby_cluster":{"restore_command":"evil"}}""")]
    [InlineData("""{"standby_cluster":{"archive_cleanup_command":"evil"}}""")]
    [InlineData("""{"standby_cluster":{"create_replica_methods":["evil"]}}""")]
    [InlineData("""{"standby_cluster":{"host":"10.6.6.6"}}""")]
    [InlineData("""{"slots":{"s":{"type":"logical","database":"d","plugin":"/tmp/evil"}}}""")]
    public async Task RefusesCommandChange_FromRemoteHostWhenApiIsUnprotected(string patch)
    {
        await using var api = await StartAsync();
        var response = await api.SendBodyAsync("PATCH", "/config", patch);
        Assert.Equal(403, response.Code);
        Assert.Contains("haagent.allow_unauthenticated_commands", response.Body, StringComparison.Ordinal);
        Assert.Empty(api.Dcs.Writes);
    }

    [Theory]
    [InlineData("""{"pause":true}""")]
    [InlineData("""{"ttl":40,"synchronous_mode":true}""")]
    [InlineData("""{"standby_cluster":null}""")]
    [InlineData("""{"postgresql":{"use_pg_rewind":true,"parameters":{"work_mem":"8MB","max_connections":200}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"log_line_prefix":"%m [%p] ","pg_stat_statements.track":"all"}}}""")]
    [InlineData("""{"postgresql":{"parameters":{"timescaledb.max_background_workers":8}}}""")]
    [InlineData("""{"ttl":40,"postgresql":{"parameters":{"archive_command":"cp %p /wal/%f"}}}""")]
    [InlineData("""{"slots":{"s":{"type":"logical","database":"d","plugin":"pgoutput"}}}""")]
    public async Task ServesOrdinaryPatches_WhenTheApiIsUnprotected(string patch)
    {
        await using var api = await StartAsync();
        Assert.Equal(200, (await api.SendBodyAsync("PATCH", "/config", patch)).Code);
        Assert.Single(api.Dcs.Writes);
    }

    [Fact]
    public async Task RefusesAPut_WhenItOmitsACommand()
    {
        await using var api = await StartAsync();
        var response = await api.SendBodyAsync("PUT", "/config", """{"ttl":40}""");
        Assert.Equal(403, response.Code);
        Assert.Contains("postgresql.pre_promote", response.Body, StringComparison.Ordinal);
        Assert.Empty(api.Dcs.Writes);
    }

    [Fact]
    public async Task RefusesPut_WhenKeyInDifferentCaseRemovesCommand()
    {
        await using var api = await StartAsync();
        var body = Stored.Replace("%f\"}},", "%f\",\"ARCHIVE_COMMAND\":null}},", StringComparison.Ordinal);
        Assert.Equal(403, (await api.SendBodyAsync("PUT", "/config", body)).Code);
        Assert.Empty(api.Dcs.Writes);
    }

    [Fact]
    public async Task WritesPutWithCompareAndSet_WhenCallerMayNotChangeCommands()
    {
        await using var api = await StartAsync();
        var version = api.Dcs.Cluster.Config!.Version;
        var changed = Stored.Replace("30", "40", StringComparison.Ordinal);
        Assert.Equal(200, (await api.SendBodyAsync("PUT", "/config", changed)).Code);
        Assert.Equal(version, Assert.Single(api.Dcs.Writes).Expected);
    }

    [Theory]
    [InlineData("", 200)]
    [InlineData("X-Forwarded-For: 10.6.6.6\r\n", 403)]
    [InlineData("Forwarded: for=10.6.6.6\r\n", 403)]
    public async Task AcceptsCommandsFromLoopback_UnlessAProxyForwardedThem(string headers, int code)
    {
        await using var api = await SecuredApi.StartAsync();
        Assert.Equal(code, (await api.SendBodyAsync("PATCH", "/config", Callback, headers)).Code);
    }

    [Theory]
    [InlineData(SecuredApi.Password, "", 200)]
    [InlineData("allowlist: [SOURCE]", "", 200)]
    [InlineData("allowlist: [0.0.0.0/0]", "", 403)]
    [InlineData("", "haagent: {allow_unauthenticated_commands: true}", 200)]
    [InlineData(SecuredApi.Password, "haagent: {commands_from_dcs: false}", 403)]
    [InlineData("", "haagent: {allow_unauthenticated_commands: true, commands_from_dcs: false}", 403)]
    public async Task AcceptsCommands_OnlyWhenLocalSettingsAllowThem(string restapi, string otherSections, int code)
    {
        var source = SecuredApi.GetExternalAddress().ToString();
        await using var api = await StartAsync(
            restapi.Replace("SOURCE", source, StringComparison.Ordinal),
            otherSections
        );
        Assert.Equal(code, (await api.SendBodyAsync("PATCH", "/config", Callback, SecuredApi.PasswordHeader)).Code);
    }

    [Fact]
    public async Task CheckConfigRejectsCommand_WhenCommandsFromDcsAreForbidden()
    {
        await using var api = await StartAsync(otherSections: "haagent: {commands_from_dcs: false}");

        var response = await api.SendBodyAsync("POST", "/check-config", Callback);

        Assert.Equal(422, response.Code);
        Assert.Contains("haagent.commands_from_dcs", response.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task IgnoresAllowUnauthenticatedCommands_InDynamicConfiguration()
    {
        await using var api = await StartAsync();
        api.Dcs.SetConfig("""{"haagent":{"allow_unauthenticated_commands":true}}""");
        Assert.Equal(403, (await api.SendBodyAsync("PATCH", "/config", Callback)).Code);
    }

    [Fact]
    public async Task AllowsRemovingACommand_WhenCommandsFromTheDcsAreForbidden()
    {
        await using var api = await StartAsync(SecuredApi.Password, "haagent: {commands_from_dcs: false}");
        const string Removal = """{"postgresql":{"pre_promote":null}}""";
        Assert.Equal(200, (await api.SendBodyAsync("PATCH", "/config", Removal, SecuredApi.PasswordHeader)).Code);
    }

    /// <summary>Starts an API that the test calls from the host of another member.</summary>
    private static async Task<TestApiServer> StartAsync(string restapi = "", string otherSections = "")
    {
        var source = SecuredApi.GetExternalAddress();
        var api = await SecuredApi.StartAsync(restapi, otherSections);
        api.Source = source;
        api.Dcs.Cluster = api.Dcs.Cluster with
        {
            Members = [new Member { Name = NodeStatusBuilder.Other, ApiUrl = $"http://{source}:8008/patroni" }],
        };
        api.Dcs.SetConfig(Stored);
        return api;
    }
}
