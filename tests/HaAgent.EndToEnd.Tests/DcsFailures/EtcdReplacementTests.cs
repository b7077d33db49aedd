using HaAgent.EndToEnd.Tests.Availability;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

public class EtcdReplacementTests : WriteGapTestBase
{
    /// <param name="reloadsHosts">Whether discovery is off, so that only a reload reveals the new members.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task KeepsPrimary_WhenEveryMemberIsReplaced(bool reloadsHosts)
    {
        await PrepareAsync(
            new()
            {
                Nodes = 1,
                Dcs = TestDcsKind.Etcd,
                DcsMembers = 3,
            }
        );
        await Cluster.Etcd.MoveLeaderAsync(Cluster.Etcd.Members[0]);
        var leader = Cluster.Nodes[0];
        leader.WriteConfiguration(leader.Configuration.WithSetting("etcd3.use_proxies", reloadsHosts));
        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        await using var writer = await StartWriterAsync();
        var tenure = await Cluster.ReadTenureStartAsync();
        var pid = leader.FindPostmasterPid();

        // The agent uses the first member, which is the Raft leader, so no request fails before the last step.
        var original = Cluster.Etcd.Members.ToList();
        await Cluster.Etcd.ReplaceAsync(original[2], Cluster.RootDirectory);
        await Cluster.Etcd.ReplaceAsync(original[1], Cluster.RootDirectory);
        if (reloadsHosts)
        {
            leader.WriteConfiguration(leader.Configuration.WithSetting("etcd3.hosts", Cluster.Etcd.Hosts));
            await leader.Rest.PostAsync("/reload", []);
        }
        else
        {
            await leader.WaitForLogAsync(LongTimeout, LogId.MembersDiscovered, Cluster.Etcd.Members[^1].Endpoint);
        }

        await WaitForRenewalsAsync();
        await Cluster.Etcd.ReplaceAsync(original[0], Cluster.RootDirectory);
        await WaitForRenewalsAsync();

        await writer.WaitForCommitAsync(LongTimeout);
        Assert.Equal((tenure, pid), (await Cluster.ReadTenureStartAsync(), leader.FindPostmasterPid()));
        var gap = FormattableString.Invariant(
            $"{writer.GetLongestInterruption().Duration.TotalSeconds:0.0} s without writes"
        );
        TestArtifacts.RecordMeasurement($"etcd's members are replaced (reload: {reloadsHosts})", gap, "no demotion");
    }

    private async Task WaitForRenewalsAsync()
    {
        var key = await Cluster.ReadLeaderKeyAsync();
        await Cluster.Dcs.WaitForRenewalAsync(key, LongTimeout);
        await Cluster.Dcs.WaitForRenewalAsync(key, LongTimeout);
    }
}
