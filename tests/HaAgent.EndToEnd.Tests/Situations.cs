using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Leads one cluster through the rows of the matrix; each method returns the node that the row is about.</summary>
/// <remarks>
/// They are called in the order in which they stand, some twice in a row. What would pass too quickly is held up by SIGSTOP, and let go by
/// the next. Each waits for what makes the situation, never for the answers that the matrix is about.
/// </remarks>
internal sealed class Situations(TestCluster cluster) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<int> _held = [];
    private Task<RestAnswer>? _asked;

    public static ClusterOptions Options { get; } =
        new()
        {
            Witness = false,
            LoopWaitSeconds = 2,
            RetryTimeoutSeconds = 3,
        };

    /// <summary>The store answers, or has done so not too long ago.</summary>
    public bool IsClusterKnown { get; private set; } = true;

    private AgentProcess A => cluster.Nodes[0];
    private AgentProcess B => cluster.Nodes[1];
    private AgentProcess C => cluster.Nodes[2];

    private string IdentFile => Path.Combine(A.DataDirectory, "pg_ident.conf");

    public async Task<AgentProcess> Founding()
    {
        A.Start();
        await HoldAsync(A, "initdb", () => A.ToolProcesses("initdb"));
        return await WhenAsync(A, "is initializing a new cluster", p => Is(p, "state", "initializing new cluster"));
    }

    public async Task<AgentProcess> Leading()
    {
        LetGo();
        await cluster.WaitForLeaderAsync(A, Patience);
        return await WhenAsync(A, "runs", p => Is(p, "state", "running"));
    }

    public async Task<AgentProcess> Creating()
    {
        Rewrite(
            B,
            new()
            {
                ["postgresql"] = new JsonObject
                {
                    ["recovery_conf"] = new JsonObject { ["restore_command"] = "false" },
                },
            }
        );
        using var checkpointer = StoppedProcess.CheckpointerOf(A);
        B.Start();
        C.Start();
        await HoldAsync(B, "pg_basebackup", () => B.ToolProcesses("pg_basebackup"));
        return await WhenAsync(B, "is being created", p => Is(p, "state", "creating replica"));
    }

    public async Task<AgentProcess> Streaming()
    {
        LetGo();
        await cluster.WaitForReplicasAsync(2, Patience);

        // The leader knew first that it streams. And each base backup ends with a new WAL file: for a moment a copy is far behind, also when it has replayed all that it has.
        await TestCluster.WaitUntilCaughtUpAsync(A, [B, C], Patience);
        var written = long.Parse(
            await A.QueryAsync("SELECT (pg_current_wal_flush_lsn() - '0/0')::int8") ?? "",
            System.Globalization.CultureInfo.InvariantCulture
        );
        return await WhenAsync(B, "says that it streams, and has caught up", p =>
            Is(p, "replication_state", "streaming") && (long?)p["xlog"]?["replayed_location"] >= written
        );
    }

    public async Task<AgentProcess> WithHarmlessTags()
    {
        Tag(
            C,
            new()
            {
                ["nofailover"] = true,
                ["nosync"] = true,
                ["clonefrom"] = true,
                ["replicatefrom"] = B.Name,
                ["dc"] = "north",
            }
        );
        await FeedsAsync(B, C);
        return await WhenAsync(C, "streams and has its tags", p =>
            Is(p, "replication_state", "streaming") && p["tags"]?["dc"] is not null
        );
    }

    public async Task<AgentProcess> WithNoStream()
    {
        Tag(C, new() { ["nostream"] = true });
        return await WhenAsync(C, "runs and follows nobody", p =>
            Is(p, "state", "running") && p["replication_state"] is null && (bool?)p["tags"]?["nostream"] == true
        );
    }

    public async Task<AgentProcess> WithNoLoadBalance()
    {
        Tag(C, new() { ["noloadbalance"] = true });
        await FeedsAsync(A, C);
        return await WhenAsync(C, "streams and has its tag", p =>
            Is(p, "replication_state", "streaming") && p["tags"]?["dc"] is null
        );
    }

    public async Task<AgentProcess> Lagging()
    {
        if (await B.QueryAsync("SELECT pg_is_wal_replay_paused()") == "f")
        {
            await B.QueryAsync("SELECT pg_wal_replay_pause()");
            await A.QueryAsync("SELECT pg_logical_emit_message(true, '', '')"); // or there may be nothing to end the file after
            await A.QueryAsync("SELECT pg_switch_wal()");
            await A.QueryAsync("SELECT pg_logical_emit_message(true, '', '')");
            await cluster.WaitForCyclesAsync(2, Patience); // no upkeep takes it back
        }

        return await WhenAsync(B, "is behind by more than a mebibyte", p =>
            (long?)p["xlog"]?["received_location"] - (long?)p["xlog"]?["replayed_location"] > 1 << 20
        );
    }

    /// <summary>The leader chooses which one it is.</summary>
    public async Task<AgentProcess> Synchronous()
    {
        await B.QueryAsync("SELECT pg_wal_replay_resume()");
        await ChangeConfigAsync(new() { ["synchronous_mode"] = true });
        return await Eventually.YieldsAsync("a replica is synchronous, and has caught up", Patience, async () =>
            IsSynchronous(await B.PublishedAsync()) ? B
            : IsSynchronous(await C.PublishedAsync()) ? C
            : null
        );

        static bool IsSynchronous(JsonObject published) =>
            (bool?)published["sync_standby"] == true && HasCaughtUp(published);
    }

    public async Task<AgentProcess> InQuorum()
    {
        await ChangeConfigAsync(new() { ["synchronous_mode"] = "quorum" });
        return await WhenAsync(B, "is in the quorum", p => (bool?)p["quorum_standby"] == true);
    }

    public async Task<AgentProcess> WithHungPostmaster()
    {
        await ChangeConfigAsync(new() { ["synchronous_mode"] = null });
        await WhenAsync(B, "is asynchronous", p => p["quorum_standby"] is null);
        Hold(A.PostmasterPid()!.Value); // it runs
        await cluster.WaitForCyclesAsync(2, Patience);
        return A;
    }

    /// <summary>It cannot connect to the primary again, whose postmaster hangs.</summary>
    public async Task<AgentProcess> FromTheArchive()
    {
        Processes(B, "walreceiver").ForEach(receiver => LinuxProcesses.Send(receiver.Pid, Signal.Terminate));
        return await WhenAsync(B, "recovers from the archive", p => Is(p, "replication_state", "in archive recovery"));
    }

    public async Task<AgentProcess> Hung()
    {
        LetGo();
        await WhenAsync(B, "streams again", p => Is(p, "replication_state", "streaming"));
        B.PostgresProcesses().ToList().ForEach(process => Hold(process.Pid));
        return await WhenAsync(B, "does not answer", p => Is(p, "state", "unknown"));
    }

    /// <summary>A frozen process keeps the stop waiting.</summary>
    public async Task<AgentProcess> Restarting()
    {
        LetGo();
        await cluster.WaitForReplicasAsync(1, Patience); // the other one has noloadbalance
        await HoldAsync(A, "walwriter", () => Processes(A, "walwriter"));
        _asked = A.Rest.PostAsync("/restart", []);
        return await WhenAsync(A, "restarts", p => Is(p, "state", "restarting"));
    }

    /// <summary>The new postmaster waits for a file that is a pipe to which nobody writes. The agent reads it only when a server is up.</summary>
    public async Task<AgentProcess> StartingAfterCrash()
    {
        LetGo();
        await AnsweredAsync("restarted successfully");
        await cluster.WaitForCyclesAsync(2, Patience); // the agent has read the file of the new server
        File.Move(IdentFile, IdentFile + ".kept");
        Fifo.Create(IdentFile);
        A.PostgresProcesses().ToList().ForEach(process => LinuxProcesses.Send(process.Pid, Signal.Kill)); // once: the next ones are to live
        return await WhenAsync(A, "starts", p => Is(p, "state", "starting"));
    }

    /// <summary>The server has said its last word and given up the lock, and waits for a replica that does not listen.</summary>
    public async Task<AgentProcess> HandingOver()
    {
        using (
            await Eventually.YieldsAsync("the postmaster reads the pipe", Patience, () =>
                Task.FromResult<Fifo?>(Fifo.OpenForWriting(IdentFile))
            )
        )
        {
            File.Move(IdentFile + ".kept", IdentFile, overwrite: true); // before the pipe ends, and the server is up
        }

        Tag(C, []);
        await cluster.WaitForReplicasAsync(2, Patience);
        await HoldAsync(C, "walreceiver", () => Processes(C, "walreceiver"));
        _asked = A.Rest.PostAsync("/switchover", new() { ["leader"] = A.Name, ["candidate"] = B.Name });
        await Eventually.HoldsAsync("the lock has changed hands", Patience, async () =>
            (await cluster.ReadStoreAsync("leader"))?.Value == B.Name
        );
        return await WhenAsync(A, "ends", p => Is(p, "state", "stopping"));
    }

    public async Task<AgentProcess> LeadingWithoutStore()
    {
        LetGo();
        await AnsweredAsync($"Successfully switched over to \"{B.Name}\"");
        await cluster.WaitForReplicasAsync(2, Patience);
        await LoseStoreAsync();
        return await WhenAsync(B, "does not hear the store", HearsNoStore);
    }

    public Task<AgentProcess> StreamingWithoutStore() =>
        WhenAsync(C, "does not hear the store and streams", p =>
            HearsNoStore(p) && Is(p, "replication_state", "streaming")
        );

    public Task<AgentProcess> DemotedWithoutStore()
    {
        IsClusterKnown = false;
        return WhenAsync(B, "runs read-only and knows nothing of the cluster", p =>
            HasNoView(p) && Is(p, "role", "replica") && Is(p, "state", "running")
        );
    }

    public Task<AgentProcess> FollowingNobody() =>
        WhenAsync(C, "streams no more and knows nothing of the cluster", p =>
            HasNoView(p) && p["replication_state"] is null
        );

    public async Task<AgentProcess> LeadingInPause()
    {
        cluster.Store.StartAll();
        await cluster.Store.WaitUntilHealthyAsync();
        IsClusterKnown = true;
        var leader = await cluster.WaitForLeaderAsync(Patience);
        await cluster.WaitForReplicasAsync(2, Patience);
        await ChangeConfigAsync(new() { ["pause"] = true });
        foreach (var node in cluster.Nodes)
        {
            await WhenAsync(node, "is paused", p => (bool?)p["pause"] == true);
        }

        (_leader, _first, _last) = (
            leader,
            cluster.Nodes.First(n => n != leader),
            cluster.Nodes.Last(n => n != leader)
        );
        return leader;
    }

    public async Task<AgentProcess> StoppedInPause()
    {
        await _last!.PgCtlAsync("stop", "--mode=fast");
        return await WhenAsync(_last, "is stopped", p => Is(p, "state", "stopped"));
    }

    public async Task<AgentProcess> StreamingInPause()
    {
        await _last!.PgCtlAsync("start", $"--log={Path.Combine(_last.Folder, "by-hand.log")}");
        await FeedsAsync(_leader!, _last);
        return await WhenAsync(_last, "streams", p => Is(p, "replication_state", "streaming"));
    }

    public async Task<AgentProcess> SecondPrimaryInPause()
    {
        await _first!.PgCtlAsync("promote");
        return await WhenAsync(_first, "is a primary", p => Is(p, "role", "primary"));
    }

    public async Task<AgentProcess> LeadingInPauseWithoutStore()
    {
        await LoseStoreAsync();
        return await WhenAsync(_leader!, "does not hear the store", HearsNoStore);
    }

    public Task<AgentProcess> StreamingInPauseWithoutStore() =>
        WhenAsync(_last!, "does not hear the store", HearsNoStore);

    public async Task<AgentProcess> LeadingInPausePastItsLease()
    {
        IsClusterKnown = false;
        await Eventually.ReachedAsync(_lost, TimeSpan.FromSeconds(Options.TtlSeconds));
        return await WhenAsync(_leader!, "knows nothing of the cluster", HasNoView);
    }

    public void Dispose() => LetGo();

    // Who is who since the pause.
    private AgentProcess? _leader;
    private AgentProcess? _first;
    private AgentProcess? _last;
    private long _lost;

    private static bool Is(JsonObject published, string field, string value) => (string?)published[field] == value;

    /// <summary>Each cycle notes when the store answered last; two of them have not.</summary>
    private static bool HearsNoStore(JsonObject published) =>
        DateTimeOffset.UtcNow - DateTimeOffset.FromUnixTimeSeconds((long)published["dcs_last_seen"]!)
        > TimeSpan.FromSeconds((2 * Options.LoopWaitSeconds) + 1);

    private static bool HasNoView(JsonObject published) => (bool?)published["cluster_unlocked"] == true;

    private static bool HasCaughtUp(JsonObject published) =>
        (long?)published["xlog"]?["received_location"] == (long?)published["xlog"]?["replayed_location"];

    /// <summary>A connection alone is not enough. It is ended again when the replica's slot is not there yet, and the replica says "streaming" meanwhile.</summary>
    private static async Task FeedsAsync(AgentProcess source, AgentProcess replica) =>
        await Eventually.HoldsAsync($"{source.Name} feeds {replica.Name}", Patience, async () =>
            await source.QueryAsync(
                $"SELECT count(*) FROM pg_stat_replication WHERE application_name = '{replica.Name}' AND state = 'streaming'"
            ) == "1"
        );

    private static async Task<AgentProcess> WhenAsync(AgentProcess node, string does, Func<JsonObject, bool> published)
    {
        await Eventually.HoldsAsync($"{node.Name} {does}", Patience, async () =>
            published(await node.PublishedAsync())
        );
        return node;
    }

    private static List<LinuxProcess> Processes(AgentProcess node, string title) =>
        [.. node.PostgresProcesses().Where(process => process.Title.Contains(title, StringComparison.Ordinal))];

    private async Task HoldAsync(AgentProcess node, string what, Func<IReadOnlyList<LinuxProcess>> find)
    {
        var found = await Eventually.YieldsAsync($"{node.Name} has a {what}", Patience, () =>
            Task.FromResult(find() is [_, ..] some ? some : null)
        );
        foreach (var process in found)
        {
            Hold(process.Pid);
        }
    }

    private void Hold(int pid)
    {
        LinuxProcesses.Send(pid, Signal.Stop);
        _held.Add(pid);
    }

    private void LetGo()
    {
        _held.ForEach(pid => LinuxProcesses.Send(pid, Signal.Continue));
        _held.Clear();
    }

    private async Task AnsweredAsync(string body)
    {
        var answer = await _asked!; // an earlier row has asked
        Assert.Equal((200, body), (answer.Code, answer.Body));
    }

    private async Task LoseStoreAsync()
    {
        _lost = TimeProvider.System.GetTimestamp();
        await cluster.Store.KillAllAsync();
    }

    private static void Tag(AgentProcess node, JsonObject tags) =>
        Rewrite(node, new() { ["tags"] = tags }, reload: true);

    private static void Rewrite(AgentProcess node, JsonObject more, bool reload = false)
    {
        node.WriteConfiguration(node.Configuration with { MoreLocal = more });
        Assert.True(!reload || node.Agent.Send(Signal.Hangup));
    }

    private async Task ChangeConfigAsync(JsonObject change) =>
        Assert.Equal(200, (await cluster.Nodes[0].Rest.PatchConfigAsync(change)).Code);
}
