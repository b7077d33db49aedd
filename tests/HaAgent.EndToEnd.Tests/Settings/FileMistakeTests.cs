using HaAgent.EndToEnd.Tests.Doctor;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Model.Formats;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Settings;

/// <summary>Tests which members a mistake in the configuration file stops.</summary>
public class FileMistakeTests : DoctorTestBase
{
    private const string Message = "tags appears a second time, which discards tags.nofailover";

    [Fact]
    public async Task StopsNewMembersAndReloads_ButNotAMemberThatReturns()
    {
        await PrepareAsync(new ClusterOptions { UseWitness = false });
        var (leader, replica, stranger) = (Cluster["a"], Cluster["b"], Cluster["c"]);
        AddMistake(stranger);
        await AssertRefusedAsync(stranger);
        Assert.Null(await Cluster.ReadDcsKeyAsync("initialize"));

        leader.Start();
        await Cluster.WaitForLeaderAsync(leader, LongTimeout);
        replica.Start();
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        await AssertRefusedAsync(stranger);

        AddMistake(replica);
        replica.Agent.Send(Signal.Hangup);
        await replica.WaitForLogAsync(LongTimeout, LogId.ReloadRejected);

        // The member returns with an empty volume, after its member key has gone.
        await Eventually.HoldsAsync("the leader has recorded the replica", LongTimeout, () =>
            Cluster.DcsKeyContainsAsync("status", "\"b\"")
        );
        await replica.StopAsync(LongTimeout);
        await Eventually.HoldsAsync("the member key is gone", LongTimeout, async () =>
            await Cluster.ReadDcsKeyAsync("members/b") is null
        );
        Directory.Delete(replica.DataDirectory, recursive: true);
        replica.Start();
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        replica.AssertLogged(LogId.FileMistake, Message);
        await WaitForProblemsAsync("(?i)critical.*agent_file_mistake");

        Reload(replica, replica.Configuration);
        await WaitForAsync(report =>
            report.Problems.Where(line => line.Contains("agent_file_mistake", StringComparison.Ordinal))
        );
    }

    [Fact]
    public async Task PrintsACommandThatWorks_WhenAReloadFindsAChangedBootstrapSection()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });

        Reload(leader, leader.Configuration.WithSetting("bootstrap.dcs.postgresql.parameters.work_mem", "9MB"));

        await leader.WaitForLogAsync(LongTimeout, LogId.BootstrapChangeIgnored);
        var message = leader.ReadLog().Single(entry => entry.Id == LogId.BootstrapChangeIgnored).Message;
        var arguments = ShellArguments.Split(message.Split("run: haagentctl ")[1])!;
        (await Cluster.Ctl.RunAsync([.. arguments, "--force"])).EnsureSuccess();
        await Eventually.HoldsAsync("the parameter applies", LongTimeout, async () =>
            await leader.QueryAsync("SHOW work_mem") == "9MB"
        );
    }

    [Fact]
    public async Task ReloadCommandReportsWhatHasNoEffect()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });

        leader.WriteConfiguration(
            leader.Configuration.WithSetting("bootstrap.dcs.postgresql.parameters.work_mem", "9MB")
        );
        var harmless = await Cluster.Ctl.RunAsync(["reload", "--force"]);
        Assert.Contains("To apply the change, run: haagentctl", harmless.EnsureSuccess().Err, StringComparison.Ordinal);

        leader.WriteConfiguration(leader.Configuration.WithSetting("bootstrap.dcs.synchronous_mode", "quorum"));
        var protective = await Cluster.Ctl.RunAsync(["reload", "--force"]);
        Assert.Equal(1, protective.ExitCode);
        Assert.Contains("bootstrap.dcs has changed (synchronous_mode)", protective.Out, StringComparison.Ordinal);

        AddMistake(leader);
        var rejected = await Cluster.Ctl.RunAsync(["reload", "--force"]);
        Assert.Equal(1, rejected.ExitCode);
        Assert.Contains(Message, rejected.Out, StringComparison.Ordinal);
    }

    private static void AddMistake(TestNode node) =>
        File.AppendAllText(node.ConfigurationFile, "tags:\n  nofailover: true\ntags:\n  clonefrom: true\n");

    private static async Task AssertRefusedAsync(TestNode node)
    {
        node.Start();
        await Eventually.HoldsAsync($"the agent of {node.Name} exits", LongTimeout, () => !node.IsRunning);
        Assert.Contains(Message, node.ReadLogTail(2), StringComparison.Ordinal);
        Assert.Contains("A new member does not start", node.ReadLogTail(2), StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Join(node.DataDirectory, "PG_VERSION")));
    }
}
