using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Doctor;

public class DoctorRoleTests : DoctorTestBase
{
    [Fact]
    public async Task NamesTheReplicationRoleFirst_AndRepairsItWhileCommitsAreBlocked()
    {
        var strict = Json("""{"synchronous_mode": true, "synchronous_mode_strict": true}""");
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = strict,
            }
        );
        await leader.QueryAsync("CREATE ROLE former LOGIN PASSWORD 'former' VALID UNTIL '2021-01-01'");

        await BreakAndRepairAsync("VALID UNTIL '2020-01-01'", "role_disabled");
        await BreakAndRepairAsync("NOLOGIN NOREPLICATION", "role_disabled");

        async Task BreakAndRepairAsync(string change, string id)
        {
            await leader.QueryAsync($"ALTER ROLE replicator {change}");
            await leader.QueryAsync("SELECT pg_terminate_backend(pid)::text FROM pg_stat_replication");
            await WaitForProblemsAsync("replication_login", "not_streaming");

            var report = await WaitForCauseAsync(id);
            Assert.Contains("replicator", report.Problems[0], StringComparison.Ordinal);
            await FollowAdviceAsync(report, id);
            await WaitForOnlyProblemsAsync();
        }
    }
}
