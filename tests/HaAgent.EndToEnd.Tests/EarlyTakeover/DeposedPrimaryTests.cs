using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.EarlyTakeover;

public class DeposedPrimaryTests : TakeoverTestBase
{
    [Fact]
    public async Task AgentWithoutCacheKeepsStandbys_AndFencesWhenTheyAreRemoved()
    {
        await PrepareAsync();
        var (leader, standby, _) = await Fixture.StartAsync();
        Fixture.Configure("bootstrap.dcs.synchronous_mode", "off");
        Fixture.Configure("bootstrap.dcs.haagent.early_takeover", "off");
        await Cluster.Dcs.WaitForRenewalAsync(await Cluster.ReadLeaderKeyAsync(), Timeout);
        await Fixture.PartitionAsync(leader);

        await leader.KillAgentAsync();
        File.Delete(Path.Combine(leader.DataDirectory, "patroni.dynamic.json"));
        leader.Start();

        // The configuration is due when the first request to the DCS has failed.
        await Eventually.HoldsAsync("the agent waits for the DCS", Timeout, async () =>
            await leader.Rest.CheckHealthAsync("/liveness") == 200
            && await leader.GetDecisionReasonAsync() == "DcsUnavailable"
        );
        await Eventually.HoldsAsync("the agent sends its next request", Timeout, async () =>
            await leader.GetDecisionReasonAsync() != "DcsUnavailable"
        );
        Assert.Equal(standby.Name, await leader.QueryAsync("SHOW synchronous_standby_names"));

        await leader.QueryAsync("ALTER SYSTEM SET synchronous_standby_names = ''");
        await leader.RunPgCtlAsync("reload");
        await Eventually.HoldsAsync($"{leader.Name} is fenced", Timeout, async () => !await leader.IsWritableAsync());
        leader.AssertDecided("F38");
    }
}
