using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Web;

/// <summary>Uses the web page in Chromium, as an operator would.</summary>
[Collection(nameof(NonParallel))]
public sealed class WebPageTests : WebPageTestBase
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    [Fact]
    public async Task FollowsTheClusterThroughActionsAndFailures()
    {
        SkipWithoutChromium();
        await using var browser = new BrowserPage();
        var leader = await StartAsync(ClusterOptions.FastProfile with { UseWebPage = true, UseWitness = false });
        var replicas = Cluster.Nodes.Where(node => node != leader).ToList();
        var host = replicas[0];
        var candidate = replicas[1];
        await browser.OpenAsync(host.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#answer-failover", "Unknown a standby on the leader's host does not count");
        await browser.WaitForTextAsync("#standbys", "2 of 2 streaming");
        await browser.WaitForTextAsync("#lag .legend", candidate.Name);
        await browser.WaitForTextAsync("#config h3 + .settings dd", "fast 5 s");

        await ReloadWithDelayedJournalAsync(browser);
        await SwitchOverWithKeyboardAsync(browser, candidate);
        await Cluster.WaitUntilStreamingAsync(leader, LongTimeout);
        await FailOverAsync(browser, candidate);
        await ShowMarkupAsTextAsync(browser);

        await Cluster.Dcs.KillAllAsync();
        await browser.WaitForTextAsync(".banners", $"{host.Name} cannot reach ");
        await browser.WaitForTextAsync("#dcs.tone-critical", "dcs_unreachable");
        Assert.Empty(await browser.GetTextAsync("#standbys.tone-critical"));
        await browser.WaitForTextAsync("#action-switchover:disabled", "Switch");
        await Task.WhenAll(Cluster.Nodes.Except([host]).Select(node => node.KillHostAsync()));
        await Eventually.HoldsAsync("the headline says that there is no primary", LongTimeout, async () =>
            (await browser.GetTextAsync("#health")).Contains("no primary", StringComparison.OrdinalIgnoreCase)
        );
        await host.KillHostAsync();
        await browser.WaitForTextAsync(".banners", "This page is stale");
        Assert.Equal("State unknown", await browser.GetTextAsync("#health"));
        Assert.Equal("Unknown Unknown Unknown", await browser.GetTextAsync(".answer .figure-value"));
        Assert.Empty(browser.Faults);
    }

    [Fact]
    public async Task AgreesWithTheFindings()
    {
        SkipWithoutChromium();
        await using var browser = new BrowserPage();
        string[] names = [new string('m', 62) + "1", new string('m', 62) + "2"];
        var leader = await StartAsync(
            ClusterOptions.FastProfile with
            {
                Nodes = 2,
                Names = names,
                // The path of a socket in such a member's directory would be too long.
                LocalOverrides = new()
                {
                    ["postgresql"] = JsonNode.Parse("""{"parameters": {"unix_socket_directories": "."}}"""),
                },
                UseWebPage = true,
                UseWitness = false,
            }
        );
        await browser.OpenAsync(leader.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#topology .tone-good", "running streaming");

        await AssertVerdictsAsync(browser);
        await CutReplicaOffAsync(browser, leader, Cluster.Nodes.Single(node => node != leader));
        Assert.Empty(browser.Faults);

        await browser.WaitForTextAsync("#health", "Running, with setup warnings");
        await browser.WaitForTextAsync("#setup", "archive_off");
        await browser.WaitForTextAsync("#archive.tone-warning", "WAL archive");
        await leader.QueryAsync("ALTER SYSTEM SET default_transaction_read_only = on");
        await leader.QueryAsync("SELECT pg_reload_conf()::text");
        await browser.WaitForTextAsync("#health", "Applications cannot write");
        await browser.WaitForTextAsync("#topology .role-leader .tone-critical", "read only");
        Assert.Empty(await browser.GetTextAsync("#topology .role-leader .tone-good"));
        Assert.Equal(2, (await browser.GetTextAsync("main")).Split("default_transaction_read_only is on").Length);
    }

    /// <summary>Covers the verdicts without an open problem. A test cluster always has setup warnings.</summary>
    private static async Task AssertVerdictsAsync(BrowserPage browser)
    {
        const string GetVerdict = """
            async (question, answer, severity, ageMs) => {
              const { getVerdict } = await import("/scripts/health.js");
              const answers = [{ question: "failover", answer: "yes", severity: "ok" }, { question, answer, severity }];
              const cluster = { why: { health: { status: severity, answers, problems: [], silenced: [] } } };
              return getVerdict({ cluster, connectionError: null, receivedAt: Date.now() - ageMs }).text;
            }
            """;

        Assert.Equal("Healthy", await GetAsync("writes", "yes"));
        Assert.Equal("State unknown", await GetAsync("writes", "yes", ageMs: 60_000));
        Assert.Equal("Not fully checked", await GetAsync("restore", "unknown", severity: "unknown"));
        Assert.Equal("Running, with unknown answers", await GetAsync("restore", "unknown"));
        Assert.Equal("Running, with silenced findings", await GetAsync("restore", "no"));
        Assert.Equal("Applications cannot write", await GetAsync("writes", "no"));

        Task<string> GetAsync(string question, string answer, string severity = "ok", int ageMs = 0) =>
            browser.Page.EvaluateFunctionAsync<string>(GetVerdict, question, answer, severity, ageMs);
    }

    /// <summary>Suspends the walsender. As behind a firewall, both servers still report "streaming".</summary>
    private async Task CutReplicaOffAsync(BrowserPage browser, TestNode leader, TestNode replica)
    {
        var senderPid = int.Parse(
            (await leader.QueryAsync("SELECT pid::text FROM pg_stat_replication WHERE state = 'streaming'"))!,
            CultureInfo.InvariantCulture
        );
        LinuxProcesses.Suspend(senderPid);
        await leader.QueryAsync("SELECT pg_logical_emit_message(true, '', repeat('x', 4000000))::text");

        await browser.WaitForTextAsync("#urgent strong", "has stopped receiving WAL");
        await browser.WaitForTextAsync("#urgent .finding", "no member would be promoted");
        await browser.WaitForTextAsync("#urgent", "findings.md#not_streaming");
        Assert.Equal("Needs attention", await browser.GetTextAsync("#health"));
        Assert.Equal("No", await browser.GetTextAsync("#answer-failover .figure-value"));
        Assert.Equal($"problems on {replica.Name}", await browser.GetTextAsync("#standbys dd"));
        Assert.Equal(replica.Name, await browser.GetTextAsync("#topology .detached .member-name"));
        Assert.Empty(await browser.GetTextAsync("#topology .detached .tone-good"));

        await browser.Page.ClickAsync("#urgent .command button");
        await browser.WaitForTextAsync("#urgent .command button", "Copied");
        Assert.Equal(
            $"haagentctl restart {Cluster.Scope} {replica.Name}",
            await browser.Page.EvaluateExpressionAsync<string>("getSelection().toString()")
        );

        await browser.Page.ClickAsync("#action-pause");
        await browser.WaitForTextAsync("#dry-run .tone-warning", "not_streaming");
        foreach (var width in (int[])[BrowserPage.DesktopWidth, PhoneWidth])
        {
            await browser.Page.SetViewportAsync(new() { Width = width, Height = BrowserPage.DesktopHeight });
            Assert.Empty(await browser.FindOverflowingAsync(replica.Name));
        }

        LinuxProcesses.Send(senderPid, Signal.Continue);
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
        await ShowFindingEventsOnlyOnRequestAsync(browser);
    }

    /// <summary>Renders the panel for a journal in which many findings follow the only change.</summary>
    private static async Task ShowFindingEventsOnlyOnRequestAsync(BrowserPage browser)
    {
        const string RenderPanel = """
            async (eventFilter) => {
              const { render } = await import("./vendor/lit-html.js");
              const { eventsPanel } = await import("./scripts/views/events.js");
              const fence = { time: "2030-01-01T00:00:00Z", kind: "fence", initiator: { type: "agent" } };
              const findings = Array(20).fill({ ...fence, kind: "problem", finding: { id: "read_only" } });
              const journal = { events: [fence, ...findings], problems: [] };
              const panel = document.createElement("div");
              render(eventsPanel({ cluster: { members: [] }, journal, eventFilter }), panel);
              return [...panel.querySelectorAll(".timeline strong")].map((kind) => kind.textContent);
            }
            """;
        Assert.Equal("Changes", await browser.GetTextAsync("#events [aria-pressed=true]"));
        Assert.Equal(["Fence"], await browser.Page.EvaluateFunctionAsync<string[]>(RenderPanel, "changes"));
        Assert.Contains("Problem", await browser.Page.EvaluateFunctionAsync<string[]>(RenderPanel, "all"));
    }

    private async Task SwitchOverWithKeyboardAsync(BrowserPage browser, TestNode candidate)
    {
        var page = browser.Page;
        var keyboard = browser.Page.Keyboard;

        // This is the screen of a small phone.
        await page.SetViewportAsync(new() { Width = PhoneWidth, Height = PhoneHeight });
        Assert.True(await browser.IsInViewAsync("#action-pause"));
        await page.FocusAsync("#action-switchover");
        await keyboard.PressAsync("Enter");
        await browser.WaitForTextAsync("#confirm:enabled", "Switch over");
        await keyboard.PressAsync("ArrowDown");
        await keyboard.PressAsync("ArrowDown");
        Assert.Equal($"{candidate.Name} (Replica)", await browser.GetTextAsync("label:has(:checked)"));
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
            await browser.GetTextAsync("#topology .role-leader .member-name") == leader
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
        await browser.WaitForTextAsync("#topology .detached", "no response member unreachable Patroni 4.1.5");
        await browser.WaitForTextAsync("#urgent", Markup);
        Assert.Empty(await browser.Page.QuerySelectorAllAsync("main img"));
    }
}
