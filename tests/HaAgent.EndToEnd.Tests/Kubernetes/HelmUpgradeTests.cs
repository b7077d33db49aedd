using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Kubernetes;

/// <summary>Upgrades a release from the earlier chart and image, as docs/deploy/kubernetes.md describes.</summary>
[Collection(nameof(KubernetesCluster))]
public sealed class HelmUpgradeTests(KubernetesCluster cluster)
{
    /// <summary>The ID shows whether a Secret has been deleted and created again.</summary>
    private const string DescribeSecrets = """
        kubectl get secrets db-{passwords,ca,tls} --output 'jsonpath={..uid}'
        hash_secrets db-{passwords,ca,tls}
        """;

    private const string DescribeState =
        "kubectl get services/db-{config,sync,failover} endpoints/db-{config,sync} --output 'jsonpath={..uid}'";

    [Fact(Explicit = true)]
    public async Task KeepsRowsAndSecrets()
    {
        var earlier = await EarlierRelease.ReadVersionAsync(EarlierRelease.GetPath("artifacts/publish/haagent"));
        var current = await EarlierRelease.ReadVersionAsync(AgentBinaries.Agent);
        Assert.NotEqual(earlier, current);
        await using var release = new HelmRelease(cluster);
        await release.RunAsync(
            $$"""
            echo 'image: {repository: localhost/haagent, tag: earlier}' >values.yaml
            helm install db {{ShellText.Quote(
                EarlierRelease.GetPath("packaging/helm")
            )}} --values values.yaml --timeout 10m
            eventually is_healthy
            start_writer
            start_witnesses
            """
        );
        await AssertMembersReportAsync(release, earlier);
        var secrets = await release.RunAsync(DescribeSecrets);

        await release.SurviveAsync(
            $"upgrade from {earlier} to {current}",
            """
            sed -i 's/tag: earlier/tag: test/' values.yaml
            helm upgrade db $chart --values values.yaml --timeout 10m
            """
        );

        await AssertMembersReportAsync(release, current);
        Assert.Equal(secrets, await release.RunAsync(DescribeSecrets));

        // Kubernetes deletes Endpoints together with their Service.
        var state = await release.RunAsync(DescribeState);
        await release.RunAsync("rm running; helm uninstall db --wait");
        Assert.Equal(state, await release.RunAsync(DescribeState));
    }

    private static async Task AssertMembersReportAsync(HelmRelease release, string version)
    {
        var agents = await release.RunAsync("ctl list --extended --format json | jq --raw-output '.[].Agent'");
        Assert.Equal(Enumerable.Repeat($"HaAgent {version}", 3), agents.Split('\n'));
    }
}
