using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Findings;

namespace HaAgent.Tests.Findings;

public class AdvicePlatformTests
{
    [Theory]
    [InlineData("etcd3", "", "journalctl -u haagent -n 100")]
    [InlineData("etcd3", "container", "haagentctl events db")]
    [InlineData("etcd3", "KUBERNETES_SERVICE_HOST", "kubectl logs --tail=100 db-1")]
    [InlineData("kubernetes", "", "kubectl -n shop logs --tail=100 db-1")]
    public void ShowsTheLogInTheWayOfThePlatform(string dcs, string variable, string expected)
    {
        var root = new JsonObject { [dcs] = new JsonObject { ["namespace"] = "shop" } };
        var platform = PlatformDetector.Detect(root, name => name == variable ? "oci" : null);

        Assert.Equal(expected, Adapt(platform, AdviceCommands.ShowAgentLog()));
    }

    [Fact]
    public void AdvisesNoCommandOfSystemdOnKubernetes()
    {
        var commands =
            from method in typeof(AdviceCommands).GetMethods()
            where method.IsStatic && method.GetParameters().Length == 0
            select Adapt(new(IsContainer: true, KubernetesNamespace: ""), (string)method.Invoke(null, null)!);

        Assert.Contains("kubectl delete pod db-1", commands);
        Assert.Contains("kubectl exec -it db-1 -- ip address show", commands);
        Assert.All(commands, command => Assert.DoesNotMatch("(system|journal|timedate|etcd)ctl", command));
    }

    private static string? Adapt(AdvicePlatform platform, string command) =>
        platform
            .Adapt(FindingCatalog.MemberMissing.Warning("", null, "", command) with { Member = "db_1" }, "db")
            .Command;
}
