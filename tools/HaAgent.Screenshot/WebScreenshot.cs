using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Web;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.EarlyTakeover;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Processes;
using PuppeteerSharp;

namespace HaAgent.Screenshot;

/// <summary>Takes the screenshot of the web page: a healthy cluster after an early takeover. Requires root.</summary>
internal static class WebScreenshot
{
    private const int PostgresPort = 5432;

    private static readonly TimeSpan LongTimeout = TimeSpan.FromSeconds(60);

    private static readonly ClusterOptions Options = new()
    {
        Scope = "demo",
        Names = ["node1", "node2", "node3"],
        UseWebPage = true,
        UseFloatingIp = true,
        PreferredPorts = new PreferredPorts(Postgres: PostgresPort),
    };

    private static Task<int> Main() => ConsoleRunner.RunAsync(RunAsync);

    private static async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        await using var hosts = await TakeoverFixture.PrepareAsync(Options);
        Configure(hosts);
        await using var operations = new OperationsFixture(hosts.Cluster, new());
        var firstLeader = await operations.StartAsync(cancellationToken);
        await firstLeader.QueryAsync("CREATE ROLE app LOGIN PASSWORD 'app'");
        await CauseTakeoverAsync(hosts).WaitAsync(cancellationToken);
        var leader = await operations.WaitUntilHealthyAsync();
        (await operations.Ctl.RunAsync(["backup", "create", "--force"])).EnsureSuccess();
        (await operations.Ctl.RunAsync(["backup", "verify", "--force"])).EnsureSuccess();

        await using var browser = new BrowserPage();
        await browser.OpenAsync(leader.Configuration.WebUrl!);
        await browser.WaitForTextAsync("#last-change", "early takeover");
        await browser.Page.Locator("#lag .choice button").ClickAsync();
        await browser.WaitForTextAsync("#health", "Healthy");
        await SaveScreenshotAsync(browser.Page, Checkout.GetPath("docs/images/web-page.png"));
        return 0;
    }

    private static void Configure(TakeoverFixture hosts)
    {
        hosts.Configure("haagent.client_addresses", new JsonArray($"{hosts.Network.FloatingAddress}:{PostgresPort}"));
        hosts.Configure("haagent.client_database", "postgres");
        hosts.Configure("haagent.client_authentication", new JsonObject { ["username"] = "app", ["password"] = "app" });
        foreach (var id in new[] { "dcs_open", "tls_off" })
        {
            hosts.Configure($"bootstrap.dcs.haagent.silence.{id}", "the network is private");
        }
    }

    private static async Task CauseTakeoverAsync(TakeoverFixture hosts)
    {
        var roles = await hosts.WaitUntilArmedAsync();

        // Otherwise it would depend on chance whether the takeover includes an election in etcd.
        await hosts.MoveEtcdLeaderAsync(roles.Replica);
        await hosts.CutPowerAsync(roles.Leader);
        await roles.Standby.WaitForEventAsync($"early takeover from {roles.Leader.Name}", LongTimeout);
        await hosts.RepairAsync();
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
