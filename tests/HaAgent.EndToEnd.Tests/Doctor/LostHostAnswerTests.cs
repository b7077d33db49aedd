using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.PgBouncer;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

/// <summary>Cuts the power of one of three hosts, each of which runs a member, etcd and PgBouncer.</summary>
public class LostHostAnswerTests : DoctorTestBase
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ReportsOneCause_AndThatApplicationsWrite(bool losesPrimary)
    {
        Assert.SkipWhen(await TestNetwork.GetUnavailableReasonAsync() is not null, "This test must create a network.");
        string[] names = ["a", "b", "c"];
        await using var network = await TestNetwork.CreateAsync(names);
        await PrepareAsync(
            new ClusterOptions
            {
                Network = network,
                Dcs = TestDcsKind.Etcd,
                DcsMembers = 3,
                DcsHosts = [.. names.Select(name => network[name])],
                UseWitness = false,
                DcsOverrides = new JsonObject { ["synchronous_mode"] = true },
            }
        );
        var poolers = await PgBouncerServer.StartForEachNodeAsync(Cluster, PgBouncerServer.TcpTimeouts);
        try
        {
            DeclareRoutes(poolers);
            await Cluster.StartAgentsAsync();
            var standby = (await WaitForSyncStandbysAsync(1))[0];
            await LoseHostAsync(
                losesPrimary ? await Cluster.WaitForLeaderAsync(LongTimeout) : standby,
                network,
                poolers
            );
        }
        finally
        {
            await Task.WhenAll(poolers.Select(pooler => pooler.DisposeAsync().AsTask()));
        }
    }

    private void DeclareRoutes(PgBouncerServer[] poolers)
    {
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(
                node.Configuration.WithSetting(
                        "haagent.client_addresses",
                        new JsonArray([.. poolers.Select(pooler => (JsonNode)pooler.Address)])
                    )
                    .WithSetting("haagent.client_database", PgBouncerServer.Database)
                    .WithSetting("haagent.client_authentication.username", AgentConfiguration.Superuser)
                    .WithSetting("haagent.client_authentication.password", node.Configuration.SuperuserPassword)
            );
        }
    }

    private async Task LoseHostAsync(TestNode lost, TestNetwork network, PgBouncerServer[] poolers)
    {
        var routes = poolers.Select(pooler =>
            $"{lost.ConnectionString};Host={pooler.ListenAddress};Port={pooler.Port};Database={PgBouncerServer.Database}"
        );
        await using var writer = WriterClient.StartOnEach(
            [.. routes],
            TimeSpan.FromMilliseconds(200),
            sessionLifetime: TimeSpan.FromSeconds(1)
        );
        await writer.WaitForCommitAsync(LongTimeout);
        await using var answers = new AnswerWitness(Cluster.Ctl, writer);
        await WaitForOnlyProblemsAsync();

        await network.DisablePortAsync(lost.Name);
        await lost.KillHostAsync();
        await Eventually.HoldsAsync("the member key expires", LongTimeout, async () =>
            (await Cluster.Ctl.RunAsync(["doctor"])).Out.Contains("member_missing", StringComparison.Ordinal)
        );
        await answers.WaitForComparisonAsync(couldWrite: true, 2 * LongTimeout);

        var report = await WaitForAsync(result =>
            (bool)result.Report["problems"]![1]!["is_about_setup"]! ? [] : ["one cause"]
        );
        TestContext.Current.TestOutputHelper?.WriteLine((await Cluster.Ctl.RunAsync(["doctor"])).Out);
        Assert.StartsWith(
            $"warning host_down {lost.Name}: the host of {lost.Name} is down",
            report.Problems[0],
            StringComparison.Ordinal
        );
        Assert.Contains($"warning pooler_down {lost.Name}:", $"{report}", StringComparison.Ordinal);
        Assert.Equal((1, "yes"), (report.ExitCode, report.GetAnswer("writes")));
        Assert.Equal("no", report.GetAnswer("failover"));
        await AssertAnswersAgreedAsync(answers);
        await Eventually.HoldsAsync("the metrics have the cause, and nothing critical", LongTimeout, async () =>
        {
            var replies = await Task.WhenAll(
                Cluster.Nodes.Except([lost]).Select(node => node.Rest.GetAsync("/metrics"))
            );
            var metrics = string.Concat(replies.Select(reply => reply.Body));
            return metrics.Contains("host_down", StringComparison.Ordinal)
                && !metrics.Contains("\"critical\"", StringComparison.Ordinal);
        });
    }
}
