using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

public class A_hand_over
{
    [Fact]
    public async Task Ends_at_the_shutdown_checkpoint_that_every_standby_has_received()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await SendsAsync(a);
        // Without this, the base backup's switch record would directly precede the checkpoint.
        await a.AskAsync("CREATE TABLE t()");
        await a.StopAsync();

        var facts = await a.Server.ReadControlAsync(TestServer.Stop);

        Assert.Equal(ControlState.ShutDown, facts!.State);
        Assert.Equal(facts.Checkpoint.Lsn, facts.FinalPosition);
        Assert.True((await b.ProbeAsync()).Position >= facts.FinalPosition);
    }

    [Fact]
    public async Task Ends_at_the_switch_record_when_archiving_forced_a_new_file()
    {
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["parameters"]!["archive_mode"] = true;
            configuration["postgresql"]!["parameters"]!["archive_command"] = "true";
        });
        await using var b = await a.ReplicaAsync("b");
        await SendsAsync(a);
        await a.AskAsync("CREATE TABLE t()");
        await a.StopAsync();

        var facts = await a.Server.ReadControlAsync(TestServer.Stop);

        Assert.True(facts!.FinalPosition.IsKnown);
        Assert.True(facts.FinalPosition < facts.Checkpoint.Lsn, $"{facts.FinalPosition} < {facts.Checkpoint}");
        Assert.True((await b.ProbeAsync()).Position >= facts.FinalPosition);
    }

    /// <summary>
    /// The caller treats an unchanged description as a hung archive command, so the text must show progress.
    /// </summary>
    [Fact]
    public async Task Tells_that_the_archiver_gets_on_also_when_process_titles_do_not()
    {
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
        {
            var parameters = configuration["postgresql"]!["parameters"]!;
            parameters["update_process_title"] = (JsonNode)"off";
            parameters["archive_mode"] = (JsonNode)"on";
            parameters["archive_command"] = (JsonNode)
                // The loop also ends when the data directory is removed.
                "while ! test -e let-go-%f; do test -e PG_VERSION || exit 1; sleep 0.1; done";
        });
        await a.AskAsync("SELECT pg_switch_wal()");
        await a.AskAsync("SELECT txid_current()");
        await a.AskAsync("SELECT pg_switch_wal()");
        a.Server.Signal(StopMode.Fast);
        Assert.True(
            await a.Server.WaitForControlStateAsync([ControlState.ShutDown], TestServer.In(30), TestServer.Stop)
        );
        var (before, first) = (await WaitsForAsync(), ToArchive()[0]);

        await File.WriteAllTextAsync(Path.Combine(a.Options.DataDirectory, $"let-go-{first}"), "", TestServer.Stop);

        await Eventually.HoldsAsync(
            "the text has changed",
            TestServer.Soon,
            async () => await WaitsForAsync() != before,
            TestServer.Stop
        );
        Assert.Contains($"still to be archived: {ToArchive().Count}", await WaitsForAsync(), StringComparison.Ordinal);
        a.Server.Kill();

        Task<string> WaitsForAsync() => a.Server.WhatKeepsAStopAsync(TestServer.In(30), TestServer.Stop);

        List<string> ToArchive() =>
            [
                .. Directory
                    .EnumerateFiles(Path.Combine(a.Options.DataDirectory, "pg_wal", "archive_status"), "*.ready")
                    .Select(file => Path.GetFileNameWithoutExtension(file))
                    .Order(),
            ];
    }

    /// <summary>
    /// PostgreSQL itself would wait for <c>wal_sender_timeout</c> (one minute) and accept no clients in the meantime.
    /// </summary>
    [Fact]
    public async Task Does_not_wait_for_a_replica_that_takes_nothing_any_more()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await SendsAsync(a);
        var receiver = LinuxProcesses
            .WorkingBelow(b.Options.DataDirectory)
            .Single(p => p.Title.Contains("walreceiver", StringComparison.Ordinal))
            .Pid;
        LinuxProcesses.Send(receiver, Signal.Stop);
        try
        {
            await a.AskAsync(
                "SELECT count(pg_logical_emit_message(false, '', repeat('x', 1000000))) FROM generate_series(1, 30)"
            );
            await WaitUntilWalSenderIsBlockedAsync(a);
            a.Server.Signal(StopMode.Fast);
            await Eventually.HoldsAsync(
                "the server is waiting only for the replica",
                TestServer.Soon,
                async () =>
                    (await a.Server.WhatKeepsAStopAsync(TestServer.In(30), TestServer.Stop)).Contains(
                        "still sending",
                        StringComparison.Ordinal
                    ),
                TestServer.Stop
            );

            await a.Server.EndHungWalSendersAsync(TestServer.Stop);

            Assert.True(
                await a.Server.WaitForControlStateAsync([ControlState.ShutDown], TestServer.In(30), TestServer.Stop)
            );
        }
        finally
        {
            LinuxProcesses.Send(receiver, Signal.Continue);
        }
    }

    /// <summary>
    /// A walsender whose socket still has room acknowledges a shutdown request, and then does not delay the shutdown
    /// checkpoint. A blocked one has WAL left to send, and makes no progress when it is woken.
    /// </summary>
    private static async Task WaitUntilWalSenderIsBlockedAsync(TestServer primary)
    {
        const string BlockedAt = """
            SELECT coalesce(max(sent_lsn)::text, '') FROM pg_stat_replication JOIN pg_stat_activity USING (pid)
            WHERE sent_lsn < pg_current_wal_flush_lsn() AND lower(wait_event) = 'walsendermain'
            """;

        await Eventually.HoldsAsync("the walsender is blocked", TestServer.Soon, IsBlockedAsync, TestServer.Stop);

        async Task<bool> IsBlockedAsync()
        {
            var before = await primary.AskAsync(BlockedAt);
            await Task.Delay(TimeSpan.FromSeconds(1), TestServer.Stop); // longer than a delayed TCP window update

            // The kernel does not wake a sender for a little free room. A commit does, and the walsender then uses it.
            await primary.AskAsync("SELECT txid_current()");
            await Eventually.HoldsAsync(
                "the walsender sleeps",
                TestServer.Soon,
                () => IsWalSenderAsleep(primary),
                TestServer.Stop
            );
            return before is { Length: > 0 } && before == await primary.AskAsync(BlockedAt);
        }
    }

    /// <summary>The wait event also stays set while a process that was woken up waits for a CPU.</summary>
    private static bool IsWalSenderAsleep(TestServer primary) =>
        LinuxProcesses
            .WorkingBelow(primary.Options.DataDirectory)
            .Where(process => process.Title.Contains("walsender", StringComparison.Ordinal))
            .All(process => File.ReadAllText($"/proc/{process.Pid}/stat").Contains(") S ", StringComparison.Ordinal));

    /// <summary>Polls the primary, because the replica reports "streaming" before it has requested WAL.</summary>
    private static Task SendsAsync(TestServer primary) =>
        Eventually.HoldsAsync(
            "the primary is streaming to its replica",
            TestServer.Soon,
            async () => (await primary.ProbeAsync()).WalSenders.Any(sender => sender.State == "streaming"),
            TestServer.Stop
        );
}
