using HaAgent.Core.Rules.Sync;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Sync;

/// <summary>Tests when commits count as blocked by a list of standbys that the agent does not change.</summary>
public class UnmanagedStandbysTests
{
    [Theory]
    [InlineData("", "", false)]
    [InlineData("dr", "dr", false)]
    [InlineData("dr", "", true)]
    [InlineData("dr", "b", true)]
    [InlineData("*", "", true)]
    [InlineData("ANY 1 (dr, b)", "b", false)]
    [InlineData("ANY 2 (dr, b)", "b", true)]
    public void BlockCommits_WhenTooFewStream(string names, string streaming, bool expected)
    {
        var node = SynchronousNode.Create(SyncMode.Off);

        node.Probe(names, streaming.Length == 0 ? [] : [(streaming, 0)]);

        Assert.Equal(expected, UnmanagedStandbys.BlockCommits(node.View));
    }

    [Fact]
    public void BlockCommits_WhenTheStandbyHasStalled()
    {
        var node = SynchronousNode.Create(SyncMode.Off);
        node.Probe("dr", ("dr", 5));
        Assert.False(UnmanagedStandbys.BlockCommits(node.View));

        node.Advance(TimeSpan.FromSeconds(10)).Probe("dr", ("dr", 5));

        Assert.True(UnmanagedStandbys.BlockCommits(node.View));
    }

    [Fact]
    public void ReportNothing_WhileTheAgentCanReplaceTheStandby()
    {
        var node = SynchronousNode.Create(SyncMode.On);

        node.Probe("b");

        Assert.False(UnmanagedStandbys.BlockCommits(node.View));
    }
}
