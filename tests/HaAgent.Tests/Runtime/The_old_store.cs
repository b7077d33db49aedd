using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Runtime;

/// <summary>Checks whether an agent may start when its cluster might still use the etcd v2 API.</summary>
public class The_old_store
{
    private static readonly OldKeys Found = new OldKeys.Found("http://a");
    private static readonly OldKeys Doubt = new OldKeys.Unclear("401");
    private static readonly ClusterState Led = Nodes.Cluster(Nodes.Other);
    private static readonly ClusterState Founded = Nodes.Cluster(NodeName.Nobody);

    [Fact]
    public void With_keys_of_this_cluster_ends_the_start_unless_the_cluster_is_led_here()
    {
        Assert.Equal(OldStoreGate.Verdict.Refuse, OldStoreGate.Judge(Found, ClusterState.Empty));
        Assert.Equal(OldStoreGate.Verdict.Refuse, OldStoreGate.Judge(Found, Founded));
        // The keys may be left over from before a migration.
        Assert.Equal(OldStoreGate.Verdict.Wait, OldStoreGate.Judge(Found, cluster: null));
        Assert.Equal(OldStoreGate.Verdict.Open, OldStoreGate.Judge(Found, Led));
        Assert.Equal(OldStoreGate.Verdict.Open, OldStoreGate.Judge(new OldKeys.None(), ClusterState.Empty));
    }

    [Fact]
    public void That_gives_no_clear_answer_lets_nobody_begin_a_cluster()
    {
        Assert.Equal(OldStoreGate.Verdict.Wait, OldStoreGate.Judge(Doubt, ClusterState.Empty));
        Assert.Equal(OldStoreGate.Verdict.Wait, OldStoreGate.Judge(Doubt, cluster: null));
        Assert.Equal(OldStoreGate.Verdict.Open, OldStoreGate.Judge(Doubt, Led));
    }

    [Fact]
    public void That_gives_no_clear_answer_does_not_keep_a_founded_cluster_down() =>
        Assert.Equal(OldStoreGate.Verdict.Open, OldStoreGate.Judge(Doubt, Founded));
}
