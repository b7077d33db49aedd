using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Availability;

/// <summary>Damages the agent's files in strict mode, in which commits wait until the standby streams again.</summary>
public class FileDriftTests : WriteGapTestBase
{
    private const string GoodRules = "postgresql.pg_hba=[host all all 127.0.0.1/32 md5, host replication all all md5]";
    private const string BadRules = "postgresql.pg_hba=[host shop app 10.0.0.0/8 md5]";

    private static ClusterOptions Strict =>
        new()
        {
            Nodes = 2,
            LoopWaitSeconds = 2,
            UseWitness = false,
            DcsOverrides = new() { ["synchronous_mode"] = true, ["synchronous_mode_strict"] = true },
        };

    [Fact]
    public async Task StreamsAgain_AfterPasswordFileIsDamaged()
    {
        await PrepareAsync(Strict);
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(node.Configuration.WithSetting("postgresql.pgpass", GetPassFile(node)));
        }

        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        var file = GetPassFile((await WaitForSyncStandbysAsync(1))[0]);
        Action[] faults =
        [
            () => File.Delete(file),
            () => File.WriteAllText(file, "*:*:*:*:wrong\n" + File.ReadAllText(file)),
            () => File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.OtherRead),
            () => Directory.Delete(Path.GetDirectoryName(file)!, recursive: true),
        ];
        foreach (var damage in faults)
        {
            // A configuration change that is still in progress would rewrite the file too.
            await Cluster.WaitForCyclesAsync(2, LongTimeout);
            damage();
            await leader.QueryAsync("SELECT pg_terminate_backend(pid)::text FROM pg_stat_replication");
            await WaitUntilWritesResumeAsync();
        }

        static string GetPassFile(TestNode node) => Path.Join(node.RootDirectory, "temporary", "pgpass");
    }

    [Fact]
    public async Task RestoresServerFiles_ButNotInPause()
    {
        var leader = await StartAsync(Strict);
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        (await Cluster.Ctl.RunAsync(["pause", "--wait"])).EnsureSuccess();
        string[] files =
        [
            Path.Join(leader.DataDirectory, "postgresql.conf"),
            Path.Join(leader.DataDirectory, "postgresql.base.conf"),
            Path.Join(leader.DataDirectory, "pg_hba.conf"),
            Path.Join(standby.DataDirectory, "standby.signal"),
        ];
        await Cluster.WaitForCyclesAsync(2, LongTimeout);
        Assert.All(Cluster.Nodes, node => node.AssertNotLogged(LogId.FileDrifted));

        Array.ForEach(files, File.Delete);
        await Cluster.WaitForCyclesAsync(3, LongTimeout);
        Assert.DoesNotContain(files, File.Exists);
        (await Cluster.Ctl.RunAsync(["resume", "--wait"])).EnsureSuccess();
        await Eventually.HoldsAsync("the end of the pause restores the files", LongTimeout, () =>
            files.All(File.Exists)
        );
        await Cluster.WaitForCyclesAsync(2, LongTimeout);

        var contents = Array.ConvertAll(files, File.ReadAllText);
        Array.ForEach(files, File.Delete);
        await Eventually.HoldsAsync("the files are restored", LongTimeout, () => files.All(File.Exists));

        Assert.Equal(contents, files.Select(File.ReadAllText));
        Assert.Contains($"synchronous_standby_names = '{standby.Name}'", contents[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AppliesCorrectedHba_WhileLockedOut(bool restartsAgents)
    {
        await StartWithDynamicRulesAsync();
        await using var first = await Cluster.Nodes[0].ConnectAsync();
        await using var second = await Cluster.Nodes[1].ConnectAsync();
        (await EditAsync(BadRules, "--force")).EnsureSuccess();
        foreach (var (node, session) in Cluster.Nodes.Zip([first, second]))
        {
            await Eventually.HoldsAsync("logins fail", LongTimeout, async () => !await CanLogInAsync(node));
            await using var command = session.CreateCommand();
            command.CommandText =
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE client_port > 0 AND pid <> pg_backend_pid()";
            await command.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
            if (restartsAgents)
            {
                await node.KillAgentAsync();
                node.Start();
            }
        }

        await Cluster.WaitForCyclesAsync(4, LongTimeout);
        (await EditAsync(GoodRules)).EnsureSuccess();

        await WaitUntilWritesResumeAsync();
        await Cluster.WaitForReplicasAsync(1, LongTimeout, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task RefusesLockout_WithoutForce()
    {
        await StartWithDynamicRulesAsync();

        var result = await EditAsync(BadRules);

        Assert.Equal(1, result.ExitCode);
        Assert.Matches("no rule accepts replication .* the agent's login .* --force", result.Err);
        Assert.DoesNotContain("shop", (await Cluster.ReadDcsKeyAsync("config"))!.Value, StringComparison.Ordinal);
        (await EditAsync(GoodRules)).EnsureSuccess();
    }

    private static async Task<bool> CanLogInAsync(TestNode node)
    {
        try
        {
            await using var connection = await node.ConnectAsync();
            return true;
        }
        catch (Npgsql.PostgresException)
        {
            return false;
        }
    }

    private Task<CommandResult> EditAsync(string assignment, params string[] options) =>
        Cluster.Ctl.RunAsync(["edit-config", "-s", assignment, .. options], input: "y\n");

    private async Task StartWithDynamicRulesAsync()
    {
        var options = Strict;
        options.DcsOverrides["postgresql"] = new JsonObject
        {
            ["pg_hba"] = new JsonArray("host all,replication all all md5"),
        };
        options.LocalOverrides["postgresql"] = new JsonObject { ["pg_hba"] = null };
        await StartAsync(options);
        await WaitForSyncStandbysAsync(1);
    }
}
