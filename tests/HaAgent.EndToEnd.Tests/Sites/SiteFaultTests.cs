using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Sites;

/// <summary>Tests five members in three sites that are 30 ms apart. Each site has one server of the DCS.</summary>
public class SiteFaultTests : FaultTestBase
{
    private static readonly string[] Sites = ["east", "west", "north"];

    [Fact]
    public async Task KeepsOneWriterAndAllRows_WithRemoteSynchronousStandby()
    {
        string[] names = ["a", "b", "c", "d", "e"];
        var options = await CreateHostsAsync(names);
        await using var links = new WideAreaNetwork(
            names.ToDictionary(name => Network[name], GetSite),
            TimeSpan.FromMilliseconds(30)
        );
        await links.StartAsync();
        options.DcsOverrides["synchronous_cross_site"] = "remote_only";
        options.DcsOverrides["synchronous_mode_strict"] = true;
        var dcs = options.Dcs == TestDcsKind.Consul ? TestDcsKind.Etcd : options.Dcs;
        await PrepareAsync(
            options with
            {
                Nodes = 5,
                Dcs = dcs,
                DcsHosts = [.. names[..3].Select(name => Network[name])],
            }
        );
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(node.Configuration.WithSetting("site", GetSite(node.Name)));
        }

        await Cluster.StartAgentsAsync();
        await RunFaultAsync("switchover to another site", SwitchOverAsync);
        await RunFaultAsync("the primary's site is cut off", async leader =>
        {
            links.Drops = (from, to) => from == GetSite(leader.Name) || to == GetSite(leader.Name);
            await WaitForFailoverAsync(leader);
            links.Drops = null;
        });
        await RunFaultAsync("the link from the synchronous standby's site fails one way", async leader =>
        {
            var remote = await GetSynchronousSiteAsync(leader);
            links.Drops = (from, to) => from == remote && to == GetSite(leader.Name);
            await Eventually.HoldsAsync("the third site confirms commits", ReactionTimeout, async () =>
                await GetSynchronousSiteAsync(leader) != remote
            );
            await AssertStaysWritableAsync(leader);
            links.Drops = null;
        });
        await RunFaultAsync("the primary's site is lost", async leader =>
        {
            var site = GetSite(leader.Name);
            var lost = Cluster.Nodes.Where(node => GetSite(node.Name) == site).ToList();
            links.Drops = (from, to) => from == site || to == site;
            await Task.WhenAll([
                Cluster.Dcs.Members[Array.IndexOf(Sites, site)].KillAsync(),
                .. lost.Select(node => node.KillHostAsync()),
            ]);
            await WaitForFailoverAsync(leader);
            links.Drops = null;
            Cluster.Dcs.StartAll();
            lost.ForEach(node => node.Start());
        });
    }

    private static string GetSite(string member) => Sites[(member[0] - 'a') % Sites.Length];

    private static async Task<string> GetSynchronousSiteAsync(TestNode leader) =>
        GetSite(
            await Eventually.FindAsync("a standby is synchronous", ReactionTimeout, () =>
                leader.QueryAsync("SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'")
            )
        );

    private async Task SwitchOverAsync(TestNode leader)
    {
        var site = await GetSynchronousSiteAsync(leader);
        Assert.NotEqual(GetSite(leader.Name), site);
        Assert.Contains(
            $"Site: {site},",
            (await Cluster.Ctl.RunAsync(["list", "--site", site])).Out,
            StringComparison.Ordinal
        );

        (await Cluster.Ctl.RunAsync(["switchover", "--site", site, "--force"])).EnsureSuccess();

        Assert.Equal(site, GetSite((await Cluster.WaitForLeaderAsync(ReactionTimeout)).Name));
    }
}
