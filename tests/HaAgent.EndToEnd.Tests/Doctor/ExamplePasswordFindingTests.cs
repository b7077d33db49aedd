using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

public class ExamplePasswordFindingTests : DoctorTestBase
{
    private const string Refusal = "restapi.authentication.password: a new cluster cannot use a password";

    [Fact]
    public async Task IsRefusedForANewCluster_AndReportedForAnExistingOne()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        var (a, b) = (Cluster["a"], Cluster["b"]);
        b.WriteConfiguration(b.Configuration with { RestPassword = "change-me" });
        Assert.Contains(Refusal, await ValidateAsync(b), StringComparison.Ordinal);

        a.Start();
        await Cluster.WaitForLeaderAsync(LongTimeout);
        Assert.DoesNotContain(Refusal, await ValidateAsync(b), StringComparison.Ordinal);
        b.Start();
        await TestCluster.WaitUntilCaughtUpAsync(a, [b], LongTimeout);

        string[] doctor = ["-c", b.ConfigurationFile, "doctor"];
        await Eventually.HoldsAsync("doctor reports the password", LongTimeout, async () =>
        {
            var report = await CommandRunner.RunAsync(AgentBinaries.Ctl, doctor, LongTimeout);
            TestContext.Current.TestOutputHelper?.WriteLine(report.Out);
            return report.Out.Contains("example_password", StringComparison.Ordinal);
        });
        Assert.DoesNotContain("example_password", (await b.Rest.GetAsync("/why")).Body, StringComparison.Ordinal);
    }

    private static async Task<string> ValidateAsync(TestNode node)
    {
        string[] arguments = ["--validate-config", "-i", node.ConfigurationFile];
        var result = await CommandRunner.RunAsync(AgentBinaries.Agent, arguments, LongTimeout);
        return result.Out + result.Err;
    }
}
