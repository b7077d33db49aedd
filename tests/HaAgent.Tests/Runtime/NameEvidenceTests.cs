using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Naming;
using HaAgent.Rest;

namespace HaAgent.Tests.Runtime;

public class NameEvidenceTests
{
    private static readonly NameEvidence Copied = new() { Answer = ApiAnswer.None, IsConnectAddress = true };

    [Fact]
    public void NamesAnotherAgent_WhenOneAnswersDespiteRecordedLeases()
    {
        var evidence = Copied with { Answer = ApiAnswer.AnotherAgent, AreLeasesRecorded = true };

        Assert.Equal(NameOwner.AnotherAgent, evidence.Owner);
    }

    [Fact]
    public void StaysUnknown_WhenOnlyTheConnectAddressMatches() =>
        Assert.All([ApiAnswer.None, ApiAnswer.Refused, ApiAnswer.Unidentified], answer =>
            Assert.Equal(NameOwner.Unknown, (Copied with { Answer = answer }).Owner)
        );

    [Fact]
    public void StaysUnknown_WhenFrozenAgentMayHoldTheListenAddress() =>
        Assert.Equal(NameOwner.Unknown, (Copied with { IsListenAddress = true, IsLocalServer = true }).Owner);

    [Fact]
    public void NamesThisNode_WhenProxyAnswersAfterRestart() =>
        Assert.Equal(
            NameOwner.ThisNode,
            (Copied with { Answer = ApiAnswer.Unidentified, AreLeasesRecorded = true }).Owner
        );

    [Fact]
    public void NamesThisNode_WhenReplacedAgentHasStoppedListening()
    {
        var refused = new NameEvidence { Answer = ApiAnswer.Refused };

        Assert.Equal(NameOwner.ThisNode, (refused with { IsListenAddress = true }).Owner);
        Assert.Equal(NameOwner.ThisNode, (refused with { IsLocalServer = true }).Owner);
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
            await new ListenAddress(hosts, 8008).CoversAsync(new(url), TimeProvider.System, CancellationToken.None)
        );

    [Theory]
    [InlineData(19, 1ul, true)]
    [InlineData(15, 1ul, false)] // The difference is within the rounding tolerance.
    [InlineData(19, 2ul, false)] // A new etcd leader has restarted the TTL.
    public void DetectsRenewal_WhenExpiryMovesWithinOneRaftTerm(int remaining, ulong term, bool expected)
    {
        var detector = new RenewalDetector();
        var first = default(Instant);
        var second = first + TimeSpan.FromSeconds(5);
        Assert.False(detector.ShowsRenewal(7, new LeaseTimeToLive(TimeSpan.FromSeconds(19), 1), first, first));

        Assert.Equal(expected, detector.ShowsRenewal(7, new(TimeSpan.FromSeconds(remaining), term), second, second));
    }
}
