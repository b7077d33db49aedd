using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Explanations;

public class LocalCommitTests : ClusterTestBase
{
    [Fact]
    public async Task NamesEachDefaultThatDoesNotWaitForTheStandby()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                UseWitness = false,
                DcsOverrides = new() { ["synchronous_mode"] = true },
            }
        );
        await WaitForSyncStandbysAsync(1);
        await leader.QueryAsync("CREATE DATABASE shop");
        await leader.QueryAsync(
            """
            CREATE ROLE "O'App"; CREATE ROLE batch; CREATE ROLE careful;
            ALTER DATABASE shop SET synchronous_commit = 'LOCAL';
            ALTER ROLE "O'App" SET synchronous_commit = off;
            ALTER ROLE batch IN DATABASE postgres SET synchronous_commit = false;
            ALTER ROLE careful SET app.synchronous_commit = off;
            ALTER ROLE careful SET synchronous_commit = remote_apply
            """
        );
        string[] targets = ["DATABASE shop", "ROLE \"O'App\"", "ROLE batch IN DATABASE postgres"];

        foreach (var command in (string[])["why", "doctor"])
        {
            var output = "";
            await Eventually.HoldsAsync($"{command} names the defaults", ShortTimeout, async () =>
            {
                var words = (await Cluster.Ctl.RunAsync([command])).Out.Split(
                    [' ', '\n'],
                    StringSplitOptions.RemoveEmptyEntries
                );
                output = string.Join(' ', words);
                return targets.All(target => output.Contains(target, StringComparison.Ordinal));
            });
            Assert.DoesNotMatch("careful|are protected|lose no acknowledged", output);
        }

        var findings = (await Cluster.Ctl.RunAsync(["doctor", "-f", "json"])).Out;
        Assert.Contains("commits_not_synchronous", findings, StringComparison.Ordinal);
    }
}
