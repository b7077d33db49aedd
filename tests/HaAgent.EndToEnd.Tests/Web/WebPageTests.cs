using System.Runtime.InteropServices;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Web;

/// <summary>Uses the web page in Chromium, as an operator would.</summary>
public sealed class WebPageTests : ClusterTestBase
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    [Fact]
    public async Task FollowsTheClusterThroughActionsAndFailures()
    {
        Assert.SkipWhen(
            RuntimeInformation.OSDescription.StartsWith("Ubuntu", StringComparison.Ordinal)
                && !File.Exists("/usr/bin/chromium"),
            "Ubuntu offers Chromium only as a snap, which cannot read the test's directory."
        );
        await using var browser = new BrowserPage();
        var leader = await StartAsync(ClusterOptions.FastProfile with { UseWebPage = true, UseWitness = false });
        var replicas = Cluster.Nodes.Where(node => node != leader).ToList();
        var (host, candidate) = (replicas[0], replicas[1]);
        await Cluster.Dcs.WriteAsync("/service/billing/config", "{}");
        await browser.OpenAsync(host.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#health", "Healthy");
        await browser.WaitForTextAsync("#streaming", "2 of 2");
        await browser.WaitForTextAsync("#lag .legend", candidate.Name);
        await browser.WaitForTextAsync("#config h3 + .settings dd", "fast 5 s");
        await browser.WaitForTextAsync("#clusters", "billing no members No leader");

        await ReloadWithDelayedJournalAsync(browser);
        await SwitchOverWithKeyboardAsync(browser, candidate);
        await Cluster.WaitUntilStreamingAsync(leader, LongTimeout);
        await FailOverAsync(browser, candidate);
        await ShowMarkupAsTextAsync(browser);

        await Cluster.Dcs.KillAllAsync();
        await browser.WaitForTextAsync(".banners", "The DCS is unavailable");
        await browser.WaitForTextAsync("#action-switchover:disabled", "Switch");
        await host.KillHostAsync();
        await browser.WaitForTextAsync(".banners", "This page is stale");
        Assert.Empty(browser.Faults);
    }

    /// <summary>The page must not claim that there are no events before it has received them.</summary>
    private static async Task ReloadWithDelayedJournalAsync(BrowserPage browser)
    {
        const string DelayJournal = """
            const send = window.fetch;
            const released = new Promise((resolve) => (window.releaseJournal = resolve));
            window.fetch = async (url, options) => {
              await (url.startsWith("api/events") ? released : null);
              return send(url, options);
            };
            """;
        await browser.Page.EvaluateExpressionOnNewDocumentAsync(DelayJournal);
        await browser.Page.ReloadAsync();
        await browser.WaitForTextAsync("#events", "Loading…");
        await browser.WaitForTextAsync("#last-change", "Loading…");

        await browser.Page.EvaluateExpressionAsync("releaseJournal()");
        await browser.WaitForTextAsync("#events .timeline", "Bootstrap");
        await browser.WaitForTextAsync("#action-switchover:enabled", "Switch");
    }

    private async Task SwitchOverWithKeyboardAsync(BrowserPage browser, TestNode candidate)
    {
        var (page, keyboard) = (browser.Page, browser.Page.Keyboard);

        // This is the screen of a small phone.
        await page.SetViewportAsync(new() { Width = 320, Height = 568 });
        Assert.True(await browser.IsInViewAsync("#action-pause"));
        await page.FocusAsync("#action-switchover");
        await keyboard.PressAsync("Enter");
        await browser.WaitForTextAsync("#confirm:enabled", "Switch over");
        await keyboard.TypeAsync(candidate.Name);
        await browser.WaitForTextAsync("#confirm:enabled", "Switch over");
        await browser.WaitForTextAsync("#dry-run", "Steps");
        foreach (var text in new[] { Markup, RestClient.Username, RestClient.Password + "x" })
        {
            await keyboard.PressAsync("Tab");
            await keyboard.TypeAsync(text);
        }

        await page.EvaluateExpressionAsync("document.querySelector('dialog').scrollTo(0, 0)");
        await keyboard.PressAsync("Enter");
        await browser.WaitForTextAsync("#action-message", "the password is wrong");
        Assert.True(await browser.IsInViewAsync("#action-message"));
        Assert.False(await candidate.IsWritableAsync());

        await keyboard.PressAsync("Backspace");
        await keyboard.PressAsync("Enter");
        await browser.WaitForTextAsync("#action-message", $"Successfully switched over to \"{candidate.Name}\"");
        await keyboard.PressAsync("Escape");
        await Cluster.WaitForLeaderAsync(candidate, LongTimeout);
        var initiator = $"by {RestClient.Username} (web page, 127.0.0.1)";
        await browser.WaitForTextAsync("#last-change", initiator);
        Assert.EndsWith(initiator, await browser.GetTextAsync("#last-change .panel-header"), StringComparison.Ordinal);
        await browser.WaitForTextAsync("#events", $"Reason: {Markup}");
    }

    /// <summary>The old leader is frozen, so the page must not wait for its response.</summary>
    private async Task FailOverAsync(BrowserPage browser, TestNode oldLeader)
    {
        oldLeader.Agent.Freeze();
        oldLeader.KillPostgres();
        var leader = await Eventually.FindAsync("another member has the lock", LongTimeout, async () =>
            (await Cluster.ReadDcsKeyAsync("leader"))?.Value is { } name && name != oldLeader.Name ? name : null
        );
        var delay = await Eventually.HoldsAsync("the page shows the new leader", LongTimeout, async () =>
            await browser.GetTextAsync("#leader") == leader
        );
        TestArtifacts.RecordMeasurement("From a new leader key until the web page shows it", delay, "1 s");

        await browser.WaitForTextAsync("#last-change .handover", $"{oldLeader.Name} → {leader}");
        await browser.WaitForTextAsync("#last-change .phases", "Promotion");
        await browser.WaitForTextAsync("#last-change", $"Election: {leader} was at LSN");
        await browser.WaitForTextAsync("#events", $"Election: {leader} was at LSN");
        await browser.WaitForTextAsync("#topology .role-left", oldLeader.Name);
        await oldLeader.KillHostAsync();
    }

    /// <summary>Adds an unreachable Patroni member whose name is markup.</summary>
    private async Task ShowMarkupAsTextAsync(BrowserPage browser)
    {
        const string Record = """{"api_url": "http://127.0.0.1:1/patroni", "state": "running", "version": "4.1.5"}""";
        await Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/members/{Markup}", Record);

        await browser.WaitForTextAsync("#why", $"{Markup} Replica Unknown");
        await browser.WaitForTextAsync("#topology .detached", "no response Patroni 4.1.5");
        Assert.Empty(await browser.Page.QuerySelectorAllAsync("main img"));
    }
}
