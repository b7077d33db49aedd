using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Model.Cluster;

namespace HaAgent.Ctl.Tests.Commands;

public class RemoveCommandTests
{
    private const string NamePrompt = "Please confirm the cluster name to remove: ";

    private const string PhrasePrompt =
        "You are about to remove all information in DCS for batman, please type: \"Yes I am aware\": ";

    private const string LeaderPrompt =
        "This cluster currently is healthy. Please specify the leader name to continue: ";

    [Fact]
    public async Task DeletesAllKeys_AfterThreeConfirmations()
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster) { Input = "batman\nYes I am aware\nn0\n" }.RunAsync(
            "remove",
            "batman"
        );
        Assert.StartsWith("+ Cluster: batman (7710413840860529352) ", result.Out, Ordinal);
        Assert.EndsWith($"+\n{NamePrompt}{PhrasePrompt}{LeaderPrompt}", result.Out, Ordinal);
        Assert.Equal((0, "", true), (result.ExitCode, result.Error, cluster.IsEmpty));
    }

    [Fact]
    public async Task SkipsLeaderPromptAndHonorsFormat_WhenThereIsNoLeader()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["leader"] = null;
        var result = await new InProcessCtl(cluster) { Input = "batman\nYes I am aware\n" }.RunAsync(
            "remove",
            "batman",
            "-f",
            "json"
        );
        Assert.StartsWith("""[{"Cluster": "batman", "Member": "n0", """, result.Out, Ordinal);
        Assert.EndsWith($"]\n{NamePrompt}{PhrasePrompt}", result.Out, Ordinal);
        Assert.Equal((0, true), (result.ExitCode, cluster.IsEmpty));
    }

    [Theory]
    [InlineData("robin\n", "Error: Cluster names specified do not match\n")]
    [InlineData("\n", "Aborted!\n")] // empty input repeats the prompt
    [InlineData("batman\nyes i am aware\n", "Error: You did not exactly type \"Yes I am aware\"\n")]
    [InlineData("batman\nYes I am aware\nn1\n", "Error: You did not specify the current leader of the cluster\n")]
    [InlineData("batman\nYes I am aware\n", "Aborted!\n")]
    [InlineData("", "Aborted!\n")]
    public async Task DeletesNothing_WhenConfirmationIsWrong(string input, string error)
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster) { Input = input }.RunAsync("remove", "batman");
        Assert.Equal((1, error, false), (result.ExitCode, result.Error, cluster.IsEmpty));
    }

    [Fact]
    public async Task Fails_WhenDcsDoesNotConfirm()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster.DeleteOutcome = WriteOutcome.Unknown;
        var result = await new InProcessCtl(cluster) { Input = "batman\nYes I am aware\nn0\n" }.RunAsync(
            "remove",
            "batman"
        );
        Assert.Equal(
            (
                1,
                "Error: The DCS did not confirm that batman was removed. Check with the list command, then try again.\n"
            ),
            (result.ExitCode, result.Error)
        );
    }
}
