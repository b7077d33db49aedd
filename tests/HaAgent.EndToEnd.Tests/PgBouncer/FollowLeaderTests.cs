using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.PgBouncer;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.PgBouncer;

/// <summary>Tests a PgBouncer that <c>haagent --follow-leader</c> keeps pointed to the leader.</summary>
public class FollowLeaderTests : PoolerTestBase
{
    private string FollowerFile => Path.Join(Cluster.RootDirectory, "follower.yml");

    [Fact]
    public async Task FollowsSwitchoverAndFailover_DespiteHungPoolerAndDcsOutage()
    {
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                TtlSeconds = 40,
                Consul = new() { MinimumSessionTtl = TimeSpan.FromSeconds(2) },
            }
        );
        var password = Cluster.Nodes[0].Configuration.SuperuserPassword;
        var pooler = await PgBouncerServer.StartAsync(Path.Join(Cluster.RootDirectory, "p"), password);
        Poolers.Add(pooler);
        await using var hung = await PgBouncerServer.StartAsync(Path.Join(Cluster.RootDirectory, "h"), password);
        foreach (var node in Cluster.Nodes)
        {
            PgBouncerServer.Configure(node, PgBouncerServer.BuildSection(local: null, [pooler, hung]));
        }

        await AssertWrongPasswordIsNamedAsync(pooler);

        // The follower starts without the DCS, and has only the fallback entry.
        await File.WriteAllTextAsync(pooler.DatabasesFile, "[databases]\n* = host=127.0.0.1 port=1 dbname=postgres\n");
        await Cluster.Dcs.KillAllAsync();
        await using var follower = StartFollower(pooler);
        await Eventually.HoldsAsync("the follower runs", LongTimeout, () =>
            LogEntry.ReadAll(follower.Spec.LogFile).Any(entry => entry.Is(LogId.Following))
        );
        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        await Cluster.StartAgentsAsync();
        await Eventually.HoldsAsync("the follower has reloaded the pooler", LongTimeout, () =>
            LogEntry.ReadAll(follower.Spec.LogFile).Any(entry => entry.Is(LogId.PoolerRepointed))
        );

        using var stop = new CancellationTokenSource();
        await using var idleClient = await ConnectAsync(pooler);
        var client = WriteUntilAsync(pooler, stop.Token);
        var leader = await WaitUntilServingAsync();
        hung.Process.Freeze();
        Assert.Equal(200, (await SwitchOverAsync(leader)).StatusCode);
        leader = await WaitUntilServingAsync();
        await stop.CancelAsync();
        await client;

        await AssertFailoverMovesThePoolAsync(leader, pooler, follower);
        await ExecuteAsync(idleClient, "SELECT 'idle clients stay connected'");

        follower.Send(Signal.Terminate);
        Assert.Equal(0, await follower.WaitForExitAsync(LongTimeout));
    }

    private async Task AssertFailoverMovesThePoolAsync(TestNode leader, PgBouncerServer pooler, ChildProcess follower)
    {
        await WaitForCandidatesAsync(leader);
        await leader.Rest.PatchConfigAsync(
            new()
            {
                ["ttl"] = 8,
                ["loop_wait"] = 1,
                ["retry_timeout"] = 3,
            }
        );
        await Cluster.WaitForTtlAsync(8, LongTimeout);
        await using var transaction = await BeginLongTransactionAsync(pooler);
        await using var query = new NpgsqlCommand("SELECT pg_backend_pid()", transaction);
        var backend = (int)(await query.ExecuteScalarAsync())!;

        // As on a lost host, the pooler's connection is neither closed nor answered.
        LinuxProcesses.Suspend(backend);
        await leader.KillAgentAndGuardAsync();
        LinuxProcesses.KillAll(() => [.. leader.GetPostgresProcesses().Where(process => process.Pid != backend)]);

        var commit = ExecuteAsync(transaction, "COMMIT");
        var canDisconnectClients = (await pooler.RunAsync("SHOW CLIENTS"))[0].ContainsKey("id");
        if (!canDisconnectClients)
        {
            // Before PgBouncer 1.24, only the kernel ends the connection. No packet is lost here, so the test ends it.
            await Eventually.HoldsAsync("the follower reports the connection", LongTimeout, () =>
                LogEntry.ReadAll(follower.Spec.LogFile).Any(entry => entry.Is(LogId.PoolerKeepsConnections))
            );
            LinuxProcesses.Send(backend, Signal.Kill);
        }

        var error = await Assert.ThrowsAnyAsync<NpgsqlException>(() => commit);
        Assert.IsNotType<TimeoutException>(error.InnerException);
        await using var connection = await ConnectAsync(pooler);
        await ExecuteAsync(connection, "SELECT txid_current()");
    }

    private async Task AssertWrongPasswordIsNamedAsync(PgBouncerServer pooler)
    {
        WriteFollowerFile(pooler, new() { ["username"] = PgBouncerServer.AdminUser, ["password"] = "mistyped" });

        var result = await CommandRunner.RunAsync(
            AgentBinaries.Agent,
            ["--follow-leader", "--validate-config", FollowerFile],
            LongTimeout,
            unprivileged: true
        );

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("password authentication failed", result.Err, StringComparison.Ordinal);
        Assert.DoesNotContain("mistyped", result.Err, StringComparison.Ordinal);
    }

    /// <summary>The follower has PgBouncer's user ID, so it needs no password on the Unix socket.</summary>
    private ChildProcess StartFollower(PgBouncerServer pooler)
    {
        WriteFollowerFile(pooler, authentication: null);
        return ChildProcess.Start(
            new ChildProcessSpec(AgentBinaries.Agent, ["--follow-leader", FollowerFile])
            {
                LogFile = Path.Join(Cluster.RootDirectory, "follower.log"),
                Environment = new Dictionary<string, string?> { [LogEntry.FormatVariable] = LogEntry.Format },
            }
        );
    }

    private void WriteFollowerFile(PgBouncerServer pooler, JsonObject? authentication)
    {
        var document = Cluster.Nodes[0].Configuration.DcsSection.DeepClone();
        document["scope"] = Cluster.Scope;
        document["haagent"] = new JsonObject
        {
            ["pgbouncer"] = new JsonObject
            {
                ["address"] = pooler.SocketPath,
                ["databases_file"] = pooler.DatabasesFile,
                ["authentication"] = authentication,
            },
        };
        File.WriteAllText(FollowerFile, document.ToJsonString());
        ServiceUser.TakeOwnership(FollowerFile);
    }
}
