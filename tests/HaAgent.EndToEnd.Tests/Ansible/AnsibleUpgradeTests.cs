using HaAgent.EndToEnd.Tests.Examples;
using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>Upgrades the tutorial's cluster from the earlier release, as docs/deploy/ansible.md describes.</summary>
public sealed class AnsibleUpgradeTests : IAsyncDisposable
{
    private const string HashStoredFiles = """
        sha256sum /var/lib/haagent-ansible/{host,secrets}.json /etc/haagent/passwords/* /etc/haagent/tls/* \
          /etc/haagent/etcd*.env
        haagentctl show-config | grep -E '^(ttl|loop_wait|retry_timeout|synchronous_mode)'
        systemctl show --property=InvocationID etcd
        """;

    private readonly TutorialDeployment _deployment = new()
    {
        Packages = EarlierRelease.GetPath("artifacts/packages"),
        SpareHosts = 0,
    };

    private AnsibleSite Site => _deployment.Site;

    private DeploymentHost[] Members => [Site["node1"], Site["node2"], Site["node3"]];

    public ValueTask DisposeAsync() => _deployment.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task KeepsRowsAndStoredFiles_WithoutRestartingPostgres()
    {
        var earlier = await EarlierRelease.ReadVersionAsync(EarlierRelease.GetPath("artifacts/publish/haagent"));
        var current = await EarlierRelease.ReadVersionAsync(AgentBinaries.Agent);
        Assert.NotEqual(earlier, current);
        await _deployment.EnsureDeployedAsync();
        await AssertMembersReportAsync(earlier);
        var clients = await _deployment.GetClientsAsync();
        var leader = await Site.GetLeaderAsync("node1");
        var startTimes = await ReadStartTimesAsync();
        var storedFiles = await HashStoredFilesAsync();
        await clients.AssertNoFailuresAsync("before the upgrade");

        await InstallCurrentCollectionAsync(current);
        await Site.RunAsUserAsync(TutorialDeployment.Playbook + "upgrade_agent");
        await AssertMembersReportAsync(current);
        await clients.AssertNoFailuresAsync($"upgrade from {earlier} to {current}");

        // A role that could not read the stored files would refuse the hosts, or generate other secrets.
        var summary = await Site.RunAsUserAsync(TutorialDeployment.Playbook + "deploy");
        Assert.Contains("OK: no problem was found", summary, StringComparison.Ordinal);
        Assert.Equal(storedFiles, await HashStoredFilesAsync());
        Assert.Equal(startTimes, await ReadStartTimesAsync());
        Assert.Same(leader, await Site.GetLeaderAsync("node1"));
        await clients.AssertNoFailuresAsync("deploy with the new collection");

        await leader.RunAsync("haagentctl switchover --force");
        await leader.WaitUntilAsync("test $(haagentctl list -f tsv | cut -f5 | grep -cx streaming) = 2");
        Assert.NotSame(leader, await Site.GetLeaderAsync("node1"));
        await clients.AssertNoFailuresAsync("switch over");
    }

    private async Task InstallCurrentCollectionAsync(string version)
    {
        var collection = BuiltPackages.Find("haagent-cluster-*.tar.gz");
        File.Copy(collection, Site.Controller.GetPath($"/root/{Path.GetFileName(collection)}"));
        await Site.RunAsUserAsync("ansible-galaxy collection install haagent-cluster-*.tar.gz");
        var installed = await Site.RunAsUserAsync("ansible-galaxy collection list haagent.cluster");
        Assert.Contains(version, installed, StringComparison.Ordinal);
    }

    /// <summary>Waits until the column <c>Agent</c> shows this version for all three members.</summary>
    private Task AssertMembersReportAsync(string version) =>
        Site["node1"]
            .WaitUntilAsync(
                $"""
                haagentctl list --extended --format json | python3 -c 'import json, sys
                versions = [member["Agent"] for member in json.load(sys.stdin)]
                assert versions == ["HaAgent {version}"] * 3, versions'
                """
            );

    private Task<string[]> ReadStartTimesAsync() =>
        Task.WhenAll(Members.Select(member => member.QueryAsync("SELECT pg_postmaster_start_time()")));

    private async Task<string[]> HashStoredFilesAsync() =>
        [
            await Site.Controller.RunAsync("sha256sum ~/demo-ca.{crt,key} ~/demo.pgpass"),
            .. await Task.WhenAll(Members.Select(member => member.RunAsync(HashStoredFiles))),
        ];
}
