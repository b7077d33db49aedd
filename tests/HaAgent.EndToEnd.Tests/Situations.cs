using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// Drives one cluster through the states of the health check matrix. Each public method returns the node whose health
/// checks are to be tested.
/// </summary>
/// <remarks>
/// The methods must be called in the order of their declaration, and some are called repeatedly. A short-lived state is
/// prolonged with SIGSTOP, and the next method resumes the process. The methods wait for the state itself, never for
/// the health checks under test.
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

    /// <summary>
    /// Whether the agents have a cluster view, that is, whether they have read the DCS within the last TTL.
    /// </summary>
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

        // The leader sees the replica streaming before the replica reports it. Each base backup also ends with a WAL
        // switch, so a new replica briefly lags even after it has replayed everything that it has received.
        await TestCluster.WaitUntilCaughtUpAsync(A, [B, C], Patience);
        var written = long.Parse(
            await A.QueryAsync("SELECT (pg_current_wal_flush_lsn() - '0/0')::int8") ?? "",
            CultureInfo.InvariantCulture
        );
        return await WhenAsync(B, "reports that it streams and has caught up", p =>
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
        return await WhenAsync(C, "runs without streaming", p =>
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
            await WalSegments.SwitchAsync(A);
            await A.QueryAsync("SELECT pg_logical_emit_message(true, '', '')");
            await cluster.WaitForCyclesAsync(2, Patience); // the agent must not resume the replay
        }

        return await WhenAsync(B, "is behind by more than a mebibyte", p =>
            (long?)p["xlog"]?["received_location"] - (long?)p["xlog"]?["replayed_location"] > 1 << 20
        );
    }

    /// <summary>Returns the replica that the leader has chosen as the synchronous standby.</summary>
    public async Task<AgentProcess> Synchronous()
    {
        await B.QueryAsync("SELECT pg_wal_replay_resume()");
        await ChangeConfigAsync(new() { ["synchronous_mode"] = true });
        return await Eventually.YieldsAsync("a replica is synchronous and has caught up", Patience, async () =>
        {
            if (IsSynchronous(await B.PublishedAsync()))
            {
                return B;
            }

            return IsSynchronous(await C.PublishedAsync()) ? C : null;
        });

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
        Hold(A.PostmasterPid()!.Value);
        await cluster.WaitForCyclesAsync(2, Patience);
        return A;
    }

    /// <summary>
    /// Terminates the WAL receiver, which cannot reconnect because the primary's postmaster is suspended.
    /// </summary>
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
        return await WhenAsync(B, "reports an unresponsive server", p => Is(p, "state", "unknown"));
    }

    /// <summary>Starts a restart of the primary and blocks its shutdown with a suspended WAL writer.</summary>
    public async Task<AgentProcess> Restarting()
    {
        LetGo();
        await cluster.WaitForReplicasAsync(1, Patience); // the other replica has noloadbalance
        await HoldAsync(A, "walwriter", () => Processes(A, "walwriter"));
        _asked = A.Rest.PostAsync("/restart", []);
        return await WhenAsync(A, "restarts", p => Is(p, "state", "restarting"));
    }

    /// <summary>
    /// Crashes the primary and blocks the new postmaster by replacing <c>pg_ident.conf</c> with a named pipe. The agent
    /// does not block, because it reads that file only while the server is running.
    /// </summary>
    public async Task<AgentProcess> StartingAfterCrash()
    {
        LetGo();
        await AnsweredAsync("restarted successfully");
        await cluster.WaitForCyclesAsync(2, Patience); // the agent has read the file of the new server
        File.Move(IdentFile, IdentFile + ".kept");
        Fifo.Create(IdentFile);

        // Kill only once, because the processes of the restarted server must survive.
        A.PostgresProcesses().ToList().ForEach(process => LinuxProcesses.Send(process.Pid, Signal.Kill));
        return await WhenAsync(A, "starts", p => Is(p, "state", "starting"));
    }

    /// <summary>
    /// Starts a switchover in which the old primary has written its shutdown checkpoint and released the leader lock,
    /// but still waits for a suspended replica.
    /// </summary>
    public async Task<AgentProcess> HandingOver()
    {
        using (
            await Eventually.YieldsAsync("the postmaster reads the pipe", Patience, () =>
                Task.FromResult<Fifo?>(Fifo.OpenForWriting(IdentFile))
            )
        )
        {
            // Restore the file before closing the pipe lets the server start.
            File.Move(IdentFile + ".kept", IdentFile, overwrite: true);
        }

        Tag(C, []);
        await cluster.WaitForReplicasAsync(2, Patience);
        await HoldAsync(C, "walreceiver", () => Processes(C, "walreceiver"));
        _asked = A.Rest.PostAsync("/switchover", new() { ["leader"] = A.Name, ["candidate"] = B.Name });
        await Eventually.HoldsAsync("the candidate holds the leader lock", Patience, async () =>
            (await cluster.ReadStoreAsync("leader"))?.Value == B.Name
        );
        return await WhenAsync(A, "is stopping", p => Is(p, "state", "stopping"));
    }

    public async Task<AgentProcess> LeadingWithoutStore()
    {
        LetGo();
        await AnsweredAsync($"Successfully switched over to \"{B.Name}\"");
        await cluster.WaitForReplicasAsync(2, Patience);
        await LoseStoreAsync();
        return await WhenAsync(B, "has lost the DCS", HearsNoStore);
    }

    public Task<AgentProcess> StreamingWithoutStore() =>
        WhenAsync(C, "has lost the DCS and streams", p => HearsNoStore(p) && Is(p, "replication_state", "streaming"));

    public Task<AgentProcess> DemotedWithoutStore()
    {
        IsClusterKnown = false;
        return WhenAsync(B, "runs read-only and has no cluster view", p =>
            HasNoView(p) && Is(p, "role", "replica") && Is(p, "state", "running")
        );
    }

    public Task<AgentProcess> FollowingNobody() =>
        WhenAsync(C, "no longer streams and has no cluster view", p => HasNoView(p) && p["replication_state"] is null);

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
        return await WhenAsync(_leader!, "has lost the DCS", HearsNoStore);
    }

    public Task<AgentProcess> StreamingInPauseWithoutStore() => WhenAsync(_last!, "has lost the DCS", HearsNoStore);

    public async Task<AgentProcess> LeadingInPausePastItsLease()
    {
        IsClusterKnown = false;
        await Eventually.ReachedAsync(_lost, TimeSpan.FromSeconds(Options.TtlSeconds));
        return await WhenAsync(_leader!, "has no cluster view", HasNoView);
    }

    public void Dispose() => LetGo();

    // The roles of the nodes at the start of the pause.
    private AgentProcess? _leader;
    private AgentProcess? _first;
    private AgentProcess? _last;
    private long _lost;

    private static bool Is(JsonObject published, string field, string value) => (string?)published[field] == value;

    /// <summary>Returns whether the last successful DCS read is more than two cycles old.</summary>
    private static bool HearsNoStore(JsonObject published) =>
        DateTimeOffset.UtcNow - DateTimeOffset.FromUnixTimeSeconds((long)published["dcs_last_seen"]!)
        > TimeSpan.FromSeconds((2 * Options.LoopWaitSeconds) + 1);

    private static bool HasNoView(JsonObject published) => (bool?)published["cluster_unlocked"] == true;

    private static bool HasCaughtUp(JsonObject published) =>
        (long?)published["xlog"]?["received_location"] == (long?)published["xlog"]?["replayed_location"];

    /// <summary>
    /// Checks the source's <c>pg_stat_replication</c>. The replica's own state is not reliable here: it briefly reports
    /// "streaming" even if the source then rejects it because its slot does not exist yet.
    /// </summary>
    private static async Task FeedsAsync(AgentProcess source, AgentProcess replica) =>
        await Eventually.HoldsAsync($"{replica.Name} streams from {source.Name}", Patience, async () =>
            await source.QueryAsync(
                $"SELECT count(*) FROM pg_stat_replication WHERE application_name = '{replica.Name}' AND state = 'streaming'"
            ) == "1"
        );

    private static async Task<AgentProcess> WhenAsync(AgentProcess node, string does, Func<JsonObject, bool> predicate)
    {
        await Eventually.HoldsAsync($"{node.Name} {does}", Patience, async () =>
            predicate(await node.PublishedAsync())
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
        var answer = await _asked!; // the previous step sent the request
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
