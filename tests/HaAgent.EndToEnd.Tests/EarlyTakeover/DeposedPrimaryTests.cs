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
        var earlierAttempts = CountAttempts();
        leader.Start();

        // The agent runs its routine tasks between two attempts to confirm the lock.
        await Eventually.HoldsAsync("the agent makes its second attempt", Timeout, () =>
            CountAttempts() >= earlierAttempts + 2
        );
        await Eventually.AssertHoldsForAsync("commits wait for the standby", TimeSpan.FromSeconds(2), async () =>
            await leader.QueryAsync("SHOW synchronous_standby_names") == standby.Name
        );

        await leader.QueryAsync("ALTER SYSTEM SET synchronous_standby_names = ''");
        await leader.RunPgCtlAsync("reload");
        await Eventually.HoldsAsync($"{leader.Name} is fenced", Timeout, async () => !await leader.IsWritableAsync());
        leader.AssertDecided("F38");

        int CountAttempts() =>
            leader.ReadAgentLog().Count(line => line.Contains("(rule L10)", StringComparison.Ordinal));
    }
}
