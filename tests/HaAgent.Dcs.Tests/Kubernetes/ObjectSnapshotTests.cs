using HaAgent.Dcs.Kubernetes.Client;
using HaAgent.Dcs.Kubernetes.State;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Kubernetes;

public sealed class ObjectSnapshotTests
{
    [Theory]
    [InlineData("pods", "configmaps")]
    [InlineData("configmaps", "pods")]
    public void ShowsARestoreOfBothResourcesAtOnce(string first, string second)
    {
        var empty = new ObjectSnapshot(new([], "db", "a", new(new("https://kubernetes/"), Tls: null, () => null)));
        var before = List(List(empty, first, version: 9), second, version: 9);

        var partial = List(before, first, version: 5);
        var complete = List(partial, second, version: 5);

        Assert.False(partial.IsLoaded);
        Assert.True(complete.IsLoaded);
        Assert.Equal(before.Epoch + 1, complete.Epoch);
    }

    private static ObjectSnapshot List(ObjectSnapshot snapshot, string resource, long version)
    {
        var (set, list) = (snapshot.GetSet(resource), new ObjectList(new("", version), [new(new("a", version))]));
        return snapshot.Observe(
            resource,
            set.WithList(list, set, Instant.Zero),
            Instant.Zero,
            TimeSpan.FromSeconds(30),
            LeaseId.None
        );
    }
}
