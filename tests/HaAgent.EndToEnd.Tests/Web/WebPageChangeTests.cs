using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Web;

/// <summary>Changes the cluster behind an open page, which must keep showing what is true.</summary>
/// <remarks>Each state is also saved as an image beside the logs, for a review of the layout.</remarks>
[Collection(nameof(NonParallel))]
public sealed class WebPageChangeTests : WebPageTestBase
{
    private const string ChangedPlan = "the cluster has changed since the dry run";

    private static readonly ClusterOptions Options = new()
    {
        Scope = "demo",
        Names = ["node-1", "node-2", "node-3"],
        UseWebPage = true,
        UseWitness = false,
        TtlSeconds = 8,
        LoopWaitSeconds = 1,
        RetryTimeoutSeconds = 3,
        DcsOverrides = new JsonObject { ["synchronous_mode"] = true },
    };

    [Fact]
    public async Task ChecksPlanAgain_AndKeepsResultOfClosedDialog()
    {
        SkipWithoutChromium();
        await using var browser = new BrowserPage();
        var leader = await StartAsync(Options);
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        var replica = Cluster.Nodes.Except([leader, standby]).Single();
        var started = await replica.QueryAsync("SELECT pg_postmaster_start_time()::text");
        await browser.OpenAsync(leader.Configuration.WebUrl!);

        await OpenDialogAsync(browser, "restart", label: "Restart");
        await browser.Page.ClickAsync($"fieldset label:nth-of-type({Cluster.Nodes.ToList().IndexOf(replica) + 1})");
        await browser.WaitForTextAsync("#dry-run", "neither the primary nor a synchronous standby");
        standby.WriteConfiguration(standby.Configuration.WithSetting("tags.nosync", true));
        await RunCtlAsync("reload", "--force");
        await browser.WaitForTextAsync("#topology .role-sync_standby", replica.Name);
        await browser.Page.ClickAsync("#confirm");
        await browser.WaitForTextAsync("#action-message", ChangedPlan);
        await browser.WaitForTextAsync("#dry-run .tone-warning", "It is a synchronous standby");
        await SaveImageAsync(browser, "changed-plan");
        Assert.Equal(started, await replica.QueryAsync("SELECT pg_postmaster_start_time()::text"));

        await browser.Page.ClickAsync("#confirm");
        await browser.Page.ClickAsync("#close");
        await browser.WaitForTextAsync(".outcome.tone-good", $"Restart PostgreSQL ({replica.Name}): restarted");
        Assert.NotEqual(started, await replica.QueryAsync("SELECT pg_postmaster_start_time()::text"));

        await RunCtlAsync("restart", Cluster.Scope, standby.Name, "--scheduled", "2099-01-02T12:00Z", "--force");
        await browser.WaitForTextAsync(".banners", $"A restart of {standby.Name} is scheduled for 2 Jan 2099");
        await browser.WaitForTextAsync("#topology .node-tags", "nosync");
        await SaveImageAsync(browser, "result-tags-and-scheduled-restart");
        await browser.Page.ClickAsync(".outcome button");
        Assert.Empty(await browser.GetTextAsync(".outcome"));

        await RunCtlAsync("pause", "--wait");
        await OpenDialogAsync(browser, "resume", label: "Resume");
        await standby.RunPgCtlAsync("stop", "-m", "fast");
        await browser.WaitForTextAsync("#urgent", "server_down");
        await browser.Page.ClickAsync("#confirm");
        await browser.WaitForTextAsync("#action-message", ChangedPlan);
        Assert.True(await Cluster.DcsKeyContainsAsync("config", "pause"));
        await standby.WaitForEventAsync("from outside the agent", LongTimeout);
        Assert.Empty(browser.Faults);
    }

    /// <summary>The first dry run warns of the asynchronous replica, and the second one does not mention it.</summary>
    [Fact]
    public async Task SwitchesToBestCandidateAtFirstConfirmation()
    {
        SkipWithoutChromium();
        await using var browser = new BrowserPage();
        var leader = await StartAsync(Options);
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await browser.OpenAsync(leader.Configuration.WebUrl!);

        await OpenDialogAsync(browser, "switchover", label: "Switch");
        await browser.Page.ClickAsync("#confirm");

        await browser.WaitForTextAsync("#action-message", $"Successfully switched over to \"{standby.Name}\"");
    }

    [Fact]
    public async Task ShowsLossOfStandbysAndOfDcs()
    {
        SkipWithoutChromium();
        await using var browser = new BrowserPage();
        var leader = await StartAsync(Options);
        var replicas = Cluster.Nodes.Except([leader]).ToList();
        await browser.OpenAsync(leader.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#overview", "with synchronous replication");
        await Eventually.HoldsAsync("the slots are retained", LongTimeout, async () =>
            JsonNode.Parse((await Cluster.ReadDcsKeyAsync("status"))?.Value ?? "{}")!["retain_slots"]
                is JsonArray { Count: 3 }
        );

        await Task.WhenAll(replicas.Select(replica => replica.StopAsync(LongTimeout)));
        await browser.WaitForTextAsync("#overview", "acknowledged commits may exist on this one host only");
        await browser.WaitForTextAsync("#urgent", "member_missing");
        await browser.WaitForTextAsync("#topology .role-left", replicas[1].Name);
        Assert.DoesNotContain("node_", await browser.GetTextAsync("#urgent"), StringComparison.Ordinal);
        Assert.Contains("on this one host only", await RunCtlAsync("why"), StringComparison.Ordinal);
        await SaveImageAsync(browser, "standbys-stopped");

        await RunCtlAsync("pause", "--wait");
        await Cluster.Dcs.KillAllAsync();
        await browser.WaitForTextAsync(".banners", "Last known: The cluster is paused");
        await browser.WaitForTextAsync("#urgent", "the cluster was paused when the DCS was last read");
        await SaveImageAsync(browser, "paused-without-dcs");

        await using var second = new BrowserPage();
        replicas[0].Start();
        await Eventually.HoldsAsync("the page is served again", LongTimeout, () =>
            replicas[0].ReadLog().Count(entry => entry.Id == LogId.WebListening) == 2
        );
        await second.OpenAsync(replicas[0].Configuration.WebUrl!);
        await second.WaitForTextAsync(".banners", $"{replicas[0].Name} cannot reach ");
        await second.WaitForTextAsync("#health", "The DCS cannot be reached");
        await second.WaitForTextAsync("#config", "Stored in the DCS Unknown");
        await SaveImageAsync(second, "started-without-dcs");
        Cluster.Dcs.StartAll();
        await second.WaitForTextAsync("#action-resume:enabled", "Resume");

        await leader.KillHostAsync();
        await browser.Page.SetViewportAsync(new() { Width = PhoneWidth, Height = PhoneHeight });
        await browser.WaitForTextAsync(".banners", "This page is stale");
        await browser.Page.EvaluateExpressionAsync("document.getElementById('topology').scrollIntoView()");
        Assert.True(await browser.IsInViewAsync(".outdated .notice"));
        await SaveImageAsync(browser, "stale-on-phone", isWholePage: false);
        Assert.Empty(browser.Faults.Concat(second.Faults));
    }

    [Fact]
    public async Task BoundsGapOfIdleCluster_AndKeepsLeaderChangeAmongManyEvents()
    {
        SkipWithoutChromium();
        await using var browser = new BrowserPage();
        var leader = await StartAsync(Options);
        var standby = (await WaitForSyncStandbysAsync(1))[0];
        await Cluster.WaitForTtlAsync(Options.TtlSeconds, LongTimeout);
        await Cluster.WaitForCyclesAsync(20, LongTimeout);

        await leader.KillHostAsync();
        await standby.WaitForEventAsync($"failover from {leader.Name}", LongTimeout);
        foreach (var node in Cluster.Nodes.Except([leader]))
        {
            await node.WaitForEventAsync($"failover from {leader.Name}", LongTimeout);
            await Eventually.HoldsAsync($"{node.Name} has more events than the page keeps", LongTimeout, async () =>
            {
                await node.Rest.PostAsync("/restart", new() { ["schedule"] = "2099-01-02T12:00:00+00:00" });
                await node.Rest.DeleteAsync("/restart");
                return JsonNode.Parse((await node.Rest.GetAsync("/events")).Body)!["events"]!.AsArray().Count > 250;
            });
        }

        await browser.OpenAsync(standby.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#last-change .handover", $"{leader.Name} → {standby.Name}");
        await browser.WaitForTextAsync("#last-change .gap", "at most");
        await browser.WaitForTextAsync("#last-change .panel-header", "decided by the agent");
        await SaveImageAsync(browser, "failover-before-many-events");
        Assert.Empty(browser.Faults);
    }

    [Fact]
    public async Task RefusesUnusableNameOfNewMember_AndReportsThatOfExistingOne()
    {
        SkipWithoutChromium();
        await using var browser = new BrowserPage();
        await PrepareAsync(Options with { Names = ["node-1", "node-2", "nœud-3"] });
        var (leader, replica, stranger) = (Cluster.Nodes[0], Cluster.Nodes[1], Cluster.Nodes[2]);
        leader.Start();
        await Cluster.WaitForLeaderAsync(leader, LongTimeout);
        replica.Start();
        stranger.Start();
        await Eventually.HoldsAsync("the new member's agent exits", LongTimeout, () => !stranger.IsRunning);
        Assert.Contains("63 printable ASCII characters", stranger.ReadLogTail(2), StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Join(stranger.DataDirectory, "PG_VERSION")));

        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await replica.StopAsync(LongTimeout);
        replica.WriteConfiguration(replica.Configuration with { Name = "nœud-2" });
        replica.Start();
        await browser.OpenAsync(leader.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#urgent", "the member cannot be a synchronous standby, because PostgreSQL");
        await browser.WaitForTextAsync("#topology", "nœud-2");
        await SaveImageAsync(browser, "unusable-name");
        Assert.Empty(browser.Faults);
    }

    private static async Task OpenDialogAsync(BrowserPage browser, string action, string label)
    {
        await browser.WaitForTextAsync($"#action-{action}:enabled", label);
        await browser.Page.ClickAsync($"#action-{action}");
        await browser.WaitForTextAsync("#confirm:enabled", label);
        await browser.Page.TypeAsync("[name=username]", RestClient.Username);
        await browser.Page.TypeAsync("[name=password]", RestClient.Password);
    }

    private static Task SaveImageAsync(BrowserPage browser, string state, bool isWholePage = true) =>
        browser.Page.ScreenshotAsync(TestArtifacts.GetPath($"web-{state}.png"), new() { FullPage = isWholePage });

    private async Task<string> RunCtlAsync(params string[] arguments) =>
        (await Cluster.Ctl.RunAsync(arguments)).EnsureSuccess().Out;
}
