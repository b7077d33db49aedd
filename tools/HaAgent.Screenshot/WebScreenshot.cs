using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Web;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using PuppeteerSharp;

namespace HaAgent.Screenshot;

/// <summary>Takes the screenshot of the web page for the documents, after a failover and some lag.</summary>
internal static class WebScreenshot
{
    private static readonly TimeSpan LongTimeout = TimeSpan.FromSeconds(60);

    private static async Task Main()
    {
        await using var browser = new BrowserPage();
        await using var cluster = await TestCluster.StartAsync(CreateOptions());
        var oldLeader = await cluster.WaitForLeaderAsync(LongTimeout);
        var leader = await WaitForSyncStandbyAsync(cluster);
        await browser.OpenAsync(leader.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#health", "Running, with setup warnings");
        await browser.Page.Locator("#lag .choice button").ClickAsync();

        oldLeader.KillPostgres();
        await cluster.WaitForLeaderAsync(leader, LongTimeout);
        await cluster.WaitForReplicasAsync(2, LongTimeout);
        await WaitUntilOlderThanAsync(browser, seconds: 20);
        var synchronous = await WaitForSyncStandbyAsync(cluster);
        await CauseLagAsync(browser, leader, cluster.Nodes.Except([leader, synchronous]).Single());
        await WaitUntilOlderThanAsync(browser, seconds: 50);
        await browser.WaitForTextAsync("#health", "Running, with setup warnings");

        await SaveScreenshotAsync(browser.Page, Checkout.GetPath("docs/images/web-page.png"));
    }

    private static ClusterOptions CreateOptions()
    {
        var settings = ClusterOptions.FastProfile.DcsOverrides;
        settings["synchronous_mode"] = true;
        settings["primary_start_timeout"] = 0;
        return ClusterOptions.FastProfile with
        {
            Scope = "demo",
            UseWebPage = true,
            UseWitness = false,
            DcsOverrides = settings,
            PreferredPorts = new PreferredPorts(Postgres: 5432),
        };
    }

    private static Task<TestNode> WaitForSyncStandbyAsync(TestCluster cluster) =>
        Eventually.FindAsync("/sync lists a standby", LongTimeout, async () =>
        {
            var sync = JsonNode.Parse((await cluster.ReadDcsKeyAsync("sync"))?.Value ?? "{}");
            return cluster.Nodes.FirstOrDefault(node => node.Name == (string?)sync?["sync_standby"]);
        });

    /// <summary>Waits until the last leader change is old enough, so that the lag chart fills up.</summary>
    private static async Task WaitUntilOlderThanAsync(BrowserPage browser, int seconds) =>
        await Eventually.HoldsAsync($"the leader change was {seconds} s ago", LongTimeout, async () =>
            int.TryParse(Regex.Match(await browser.GetTextAsync("#last-change"), @"\d+(?= s ago)").Value, out var age)
            && age >= seconds
        );

    private static async Task CauseLagAsync(BrowserPage browser, TestNode leader, TestNode standby)
    {
        await standby.QueryAsync("SELECT pg_wal_replay_pause()::text");
        for (var step = 0; step < 8; step++)
        {
            var legend = await browser.GetTextAsync("#lag .legend");
            await leader.QueryAsync("SELECT pg_logical_emit_message(true, '', repeat('x', 400000))::text");
            await Eventually.HoldsAsync("the page shows more lag", LongTimeout, async () =>
                await browser.GetTextAsync("#lag .legend") != legend
            );
        }

        await standby.QueryAsync("SELECT pg_wal_replay_resume()::text");
    }

    /// <summary>Saves the part of the page above the events.</summary>
    private static async Task SaveScreenshotAsync(IPage page, string path)
    {
        var height = await page.EvaluateExpressionAsync<int>("document.getElementById('events').offsetTop");
        await page.SetViewportAsync(
            new()
            {
                Width = page.Viewport.Width,
                Height = height,
                DeviceScaleFactor = 1.5,
            }
        );
        await page.EvaluateExpressionAsync("scrollTo(0, 0)");
        await page.ScreenshotAsync(path);
    }
}
