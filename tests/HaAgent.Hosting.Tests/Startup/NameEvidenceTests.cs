using HaAgent.Hosting.Rest.Status;
using HaAgent.Hosting.Startup;

namespace HaAgent.Hosting.Tests.Startup;

/// <summary>
/// Tests how a starting agent determines whether an existing member key with its name belongs to this node or to
/// another agent.
/// </summary>
public class NameEvidenceTests
{
    private static readonly NameEvidence CopiedConfiguration = new()
    {
        ProbeResult = ApiProbeResult.NoResponse,
        MatchesConnectAddress = true,
    };

    [Fact]
    public void OwnerIsAnotherAgent_WhenOneRespondsDespiteRecordedLeases()
    {
        var evidence = CopiedConfiguration with { ProbeResult = ApiProbeResult.AnotherAgent, AreLeasesRecorded = true };

        Assert.Equal(NameOwner.AnotherAgent, evidence.Owner);
    }

    [Fact]
    public void OwnerIsUnknown_WhenOnlyConnectAddressMatches() =>
        Assert.All([ApiProbeResult.NoResponse, ApiProbeResult.Refused, ApiProbeResult.Unidentified], probeResult =>
            Assert.Equal(NameOwner.Unknown, (CopiedConfiguration with { ProbeResult = probeResult }).Owner)
        );

    [Fact]
    public void OwnerIsUnknown_WhenFrozenAgentMayHoldListenAddress() =>
        Assert.Equal(
            NameOwner.Unknown,
            (CopiedConfiguration with { MatchesListenAddress = true, MatchesLocalServer = true }).Owner
        );

    [Fact]
    public void OwnerIsThisNode_WhenProxyRespondsAfterRestart() =>
        Assert.Equal(
            NameOwner.ThisNode,
            (CopiedConfiguration with { ProbeResult = ApiProbeResult.Unidentified, AreLeasesRecorded = true }).Owner
        );

    [Fact]
    public void OwnerIsThisNode_WhenPreviousAgentHasStoppedListening()
    {
        var refused = new NameEvidence { ProbeResult = ApiProbeResult.Refused };

        Assert.Equal(NameOwner.ThisNode, (refused with { MatchesListenAddress = true }).Owner);
        Assert.Equal(NameOwner.ThisNode, (refused with { MatchesLocalServer = true }).Owner);
    }

    [Theory]
    [InlineData("127.0.0.1", "http://127.0.0.1:8008", true)]
    [InlineData("0.0.0.0", "http://127.0.0.2:8008", true)]
    [InlineData("192.0.2.1, localhost", "postgres://127.0.0.1:8008/postgres", true)]
    [InlineData("127.0.0.2", "http://127.0.0.1:8008", false)]
    [InlineData("*", "http://127.0.0.1:8009", false)]
    [InlineData("*", "http://203.0.113.9:8008", false)]
    public async Task ListenAddressCoversOnlyItsOwnSockets(string hosts, string url, bool expected) =>
        Assert.Equal(
            expected,
            await new ListenAddress(hosts, 8008).IsReachableAtAsync(new(url), CancellationToken.None)
        );
}
