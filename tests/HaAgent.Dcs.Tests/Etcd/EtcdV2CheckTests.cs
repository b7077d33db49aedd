using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.V2;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Checks whether an agent may start when its cluster might still use the etcd v2 API.</summary>
public class EtcdV2CheckTests
{
    private static readonly V2KeysResult Found = new V2KeysResult.Found("http://a");
    private static readonly V2KeysResult Unclear = new V2KeysResult.Unknown("401");
    private static readonly ClusterState Initialized = new() { Initialize = "7000000000000000001" };
    private static readonly ClusterState WithLeader = Initialized with
    {
        Leader = new(new NodeName("b"), new(1), LeaseId.FromNumber(1), new(1)),
    };

    [Fact]
    public void RefusesV2Keys_UnlessClusterHasV3Leader()
    {
        Assert.Equal(EtcdV2Check.Verdict.Refuse, EtcdV2Check.Evaluate(Found, ClusterState.Empty));
        Assert.Equal(EtcdV2Check.Verdict.Refuse, EtcdV2Check.Evaluate(Found, Initialized));
        // While the v3 state is unknown, wait: the v2 keys may be left over from before a migration.
        Assert.Equal(EtcdV2Check.Verdict.Wait, EtcdV2Check.Evaluate(Found, cluster: null));
        Assert.Equal(EtcdV2Check.Verdict.Proceed, EtcdV2Check.Evaluate(Found, WithLeader));
        Assert.Equal(EtcdV2Check.Verdict.Proceed, EtcdV2Check.Evaluate(new V2KeysResult.None(), ClusterState.Empty));
    }

    [Fact]
    public void Waits_WhenV2StateIsUnclearAndClusterIsNew()
    {
        Assert.Equal(EtcdV2Check.Verdict.Wait, EtcdV2Check.Evaluate(Unclear, ClusterState.Empty));
        Assert.Equal(EtcdV2Check.Verdict.Wait, EtcdV2Check.Evaluate(Unclear, cluster: null));
        Assert.Equal(EtcdV2Check.Verdict.Proceed, EtcdV2Check.Evaluate(Unclear, WithLeader));
    }

    [Fact]
    public void Proceeds_WhenV2StateIsUnclearAndClusterIsInitialized() =>
        Assert.Equal(EtcdV2Check.Verdict.Proceed, EtcdV2Check.Evaluate(Unclear, Initialized));
}
