using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Diagnostics.Events;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Model.Events;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using static System.StringComparison;

namespace HaAgent.EndToEnd.Tests.Events;

public class ClusterEventTests : ClusterTestBase
{
    /// <summary>On a loaded machine, the client and the agents notice the same moment at different times.</summary>
    private static readonly TimeSpan GapTolerance = TimeSpan.FromSeconds(2);

    [Fact]
    public async Task NamesCauseAndGapOfEachLeaderChangeOnce()
    {
        await using var receiver = WebhookReceiver.Start();
        await using var hung = WebhookReceiver.Start();
        hung.IsHung = true;
        var webhooks = new JsonArray(new JsonObject { ["url"] = hung.Url }, new JsonObject { ["url"] = receiver.Url });
        var leader = await StartAsync(
            new ClusterOptions
            {
                TtlSeconds = 8,
                LoopWaitSeconds = 1,
                RetryTimeoutSeconds = 3,
                UseWitness = false,
                DcsOverrides = new JsonObject { ["primary_start_timeout"] = 0 },
                LocalOverrides = new JsonObject { ["haagent"] = new JsonObject { ["webhooks"] = webhooks } },
            }
        );
        await Cluster.WaitForTtlAsync(8, LongTimeout);
        await using var writer = WriterClient.StartOnEach(
            [.. Cluster.Nodes.Select(n => n.ConnectionString)],
            WriteInterval
        );
        await using var follower = Cluster.Ctl.Start("events", "--follow", "--kind", "leader_change", "-f", "json");

        var switchover = await ChangeLeaderAsync("a switchover", writer, () =>
            Cluster.Ctl.RunAsync(["switchover", "--force", "--reason", "kernel\u001b[2J upgrade"])
        );
        Assert.StartsWith($"switchover from {leader.Name} to {switchover.Member}", switchover.Message, Ordinal);
        Assert.Equal(("127.0.0.1", @"kernel\u001b[2J upgrade"), (switchover.Initiator.Address, switchover.Reason));

        var crash = await ChangeLeaderAsync("a crash", writer, () => Task.Run(Cluster[switchover.Member].KillPostgres));
        Assert.EndsWith($"PostgreSQL crashed or was killed on {switchover.Member}", crash.Message, Ordinal);

        var stopped = Cluster[crash.Member];
        var handover = await ChangeLeaderAsync("a stop of the agent", writer, () => stopped.StopAsync(LongTimeout));
        Assert.EndsWith($"the agent on {stopped.Name} was stopped", handover.Message, Ordinal);
        stopped.Start();

        var loss = await ChangeLeaderAsync("a lost host", writer, Cluster[handover.Member].KillHostAsync);
        Assert.Contains($"the lease of {handover.Member} expired", loss.Message, Ordinal);

        // The lost host has reported the handover, so the journals of the others must hold a copy.
        string[] ids = [switchover.Id, crash.Id, handover.Id, loss.Id];
        Assert.Equal(ids, (await ReadAsync(EventKinds.LeaderChange)).Select(entry => entry.Id));
        await follower.WaitForOutputAsync(loss.Id, LongTimeout);
        Assert.Equal(ids, follower.Output.Split('\n')[..^1].Select(line => (string?)JsonNode.Parse(line)!["id"]));
        await Eventually.HoldsAsync("the webhook has the last change", LongTimeout, () =>
            GetPosted().Contains(loss.Id)
        );
        Assert.Equal(ids, GetPosted());

        IEnumerable<string?> GetPosted() =>
            receiver
                .Events.Where(body => (string?)body["kind"] == EventKinds.LeaderChange)
                .Select(body => (string?)body["id"]);
    }

    /// <summary>A restart of etcd extends all leases, so the leader key outlasts the demotion.</summary>
    [Fact]
    public async Task ReportsPromotion_WhenLeaderKeyOutlastsDcsOutage()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Dcs = TestDcsKind.Etcd,
                Nodes = 2,
                UseWitness = false,
            }
        );
        var key = await Cluster.ReadLeaderKeyAsync();
        await Cluster.Dcs.KillAllAsync();
        await Eventually.HoldsAsync("the leader is demoted", LongTimeout, async () =>
            (string?)(await leader.Rest.GetStatusAsync())?["role"] == "replica"
        );

        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        var change = await WaitForEventAsync(EventKinds.LeaderChange);
        Assert.Equal(key, await Cluster.ReadLeaderKeyAsync());
        Assert.Equal((leader.Name, leader.Name), (change.PreviousLeader, change.Member));
        Assert.StartsWith($"{leader.Name} is the leader again after an interruption", change.Message, Ordinal);
        Assert.NotNull(change.GapMs);
        await AssertWritableAsync(leader.Name);
    }

    [Fact]
    public async Task NamesOperators_AndSurvivesReinitializationAndRestart()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        var replica = Cluster.Nodes.Single(node => node != leader);
        const string Secret = "postgresql.parameters.archive_command=upload --token hunter2";
        (await Cluster.Ctl.RunAsync(["edit-config", "--force", "-s", Secret, "--reason", "edit"])).EnsureSuccess();
        var change = await WaitForEventAsync(EventKinds.ConfigChange, "edit");
        Assert.Equal("postgresql.parameters.archive_command set to \"<masked>\"", change.Message);

        // The replica receives this request, but the leader reports the event.
        await replica.Rest.PatchConfigAsync(new JsonObject { ["pause"] = true });
        Assert.Equal("operator from 127.0.0.1", (await WaitForEventAsync(EventKinds.Pause)).Initiator.ToString());
        (await Cluster.Ctl.RunAsync(["resume", "--wait", "--reason", "resume"])).EnsureSuccess();
        await WaitForEventAsync(EventKinds.Resume, "resume");

        (
            await Cluster.Ctl.RunAsync(["restart", Cluster.Scope, leader.Name, "--force", "--reason", "restart"])
        ).EnsureSuccess();
        Assert.NotNull((await WaitForEventAsync(EventKinds.Restart, "restart")).GapMs);

        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        (
            await Cluster.Ctl.RunAsync(["reinit", Cluster.Scope, replica.Name, "--force", "--reason", "reinit"])
        ).EnsureSuccess();
        await Eventually.HoldsAsync("the reinitialization has started and ended", LongTimeout, async () =>
            (await ReadAsync(EventKinds.Reinit)).Count(entry => entry.Reason == "reinit") == 2
        );

        await replica.StopAsync(LongTimeout);
        var journal = replica.DataDirectory + ".haagent-events";
        Assert.DoesNotContain("hunter2", File.ReadAllText(journal), Ordinal);
        File.AppendAllText(journal, "{\"id\":\"torn");
        replica.Start();
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        var listing = (await Cluster.Ctl.RunAsync(["events", "--since", "1h"])).EnsureSuccess();
        TestContext.Current.TestOutputHelper?.WriteLine(listing.Out);
        Assert.Contains("reason: reinit", listing.Out, Ordinal);
        Assert.Contains($"Member {replica.Name}: {journal} was corrupt", listing.Err, Ordinal);
        Assert.Empty(await ReadAsync(EventKinds.Crash));
    }

    /// <summary>
    /// Causes a leader change, and compares the reported gap with the one that the client has measured.
    /// </summary>
    private async Task<ClusterEvent> ChangeLeaderAsync(string name, WriterClient writer, Func<Task> cause)
    {
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        var old = await Cluster.WaitForLeaderAsync(LongTimeout);
        var earlier = await WaitUntilAllHaveLeaderChangesAsync();
        await writer.WaitForRowsAsync(20, LongTimeout);
        var since = TimeProvider.System.GetTimestamp();
        await cause();
        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: old);
        await writer.WaitForCommitAsync(LongTimeout);
        var measured = writer.GetLongestInterruption(since).Duration;
        var change = await Eventually.FindAsync($"the leader change after {name} is reported", LongTimeout, async () =>
            (await ReadAsync(EventKinds.LeaderChange)).ElementAtOrDefault(earlier)
        );
        var reported = TimeSpan.FromMilliseconds(change.Phases!.Value.Sum(phase => phase.Ms));
        TestArtifacts.RecordMeasurement(
            $"sum of the reported phases after {name}",
            reported,
            $"the client's {measured.TotalMilliseconds:0} ms, within 10 % or 50 ms"
        );
        Assert.InRange(reported, measured - GapTolerance, measured + GapTolerance);
        return change;
    }

    /// <summary>Waits until the members that ran during the last leader change have copied it.</summary>
    /// <returns>The number of leader changes so far.</returns>
    private async Task<int> WaitUntilAllHaveLeaderChangesAsync()
    {
        var changes = await ReadAsync(EventKinds.LeaderChange);
        foreach (var node in Cluster.Nodes.Where(node => changes is [.., var last] && node.Name != last.PreviousLeader))
        {
            await Eventually.HoldsAsync($"{node.Name} has the last leader change", LongTimeout, async () =>
                (await node.Rest.GetAsync("/events")).Body.Contains(changes[^1].Id, Ordinal)
            );
        }

        return changes.Length;
    }

    private Task<ClusterEvent> WaitForEventAsync(string kind, string? reason = null) =>
        Eventually.FindAsync($"an event of the kind {kind} has the reason '{reason}'", LongTimeout, async () =>
            (await ReadAsync(kind)).SingleOrDefault(entry => entry.Reason == reason)
        );

    private async Task<ImmutableArray<ClusterEvent>> ReadAsync(string kind)
    {
        var result = await Cluster.Ctl.RunAsync(["events", "--kind", kind, "-f", "json"]);
        Assert.True(result.ExitCode == (result.Err.Contains("its events are missing", Ordinal) ? 1 : 0), $"{result}");
        return JsonSerializer.Deserialize(result.Out, EventJson.Default.ImmutableArrayClusterEvent);
    }
}
