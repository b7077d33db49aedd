using System.Net;
using HaAgent.HostSetup.Invitations;
using HaAgent.HostSetup.Local;
using HaAgent.Testing;

namespace HaAgent.Tests.HostSetup;

public class JoinTokenTests
{
    private static readonly string Fingerprint = new('A', 64);
    private static readonly DateTimeOffset Now = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("10.0.0.1", "{0}")]
    [InlineData("fd00::1", "{0}")]
    [InlineData("10.0.0.1", "  haagent join {0}\r\n")]
    [InlineData("10.0.0.1", "\uFEFF'{0}'\u00A0")]
    public void ReadsATokenAsItIsPasted(string address, string form)
    {
        var token = JoinToken.Create(address, Fingerprint);

        var parsed = JoinToken.Parse(form.Replace("{0}", token.Reveal(), StringComparison.Ordinal));

        Assert.Equal(
            (IPAddress.Parse(address), Fingerprint, token.InvitationId),
            (parsed.Address, parsed.Fingerprint, parsed.InvitationId)
        );
        Assert.Equal("secrets", parsed.Open(token.Seal("secrets")));
    }

    [Fact]
    public void RefusesEachTruncation_WithoutRepeatingTheToken()
    {
        var text = JoinToken.Create("10.0.0.1", Fingerprint).Reveal();

        Assert.All(Enumerable.Range(0, text.Length), length =>
            Assert.DoesNotContain(
                text[4..12],
                Assert.Throws<SetupException>(() => JoinToken.Parse(text[..length])).Message,
                StringComparison.Ordinal
            )
        );
    }

    [Fact]
    public void RefusesAMistypedToken()
    {
        const string Intact = "ha1-7l0xuq2ghC_wegQf6XHLg2D31A3JUSCcySjxbmqxFwXLxBF_mMdrfzI_HlKUOr8HCgAAAbYT";

        Assert.Equal(IPAddress.Parse("10.0.0.1"), JoinToken.Parse(Intact).Address);
        Assert.Throws<SetupException>(() => JoinToken.Parse(Intact.Replace("7l0x", "710x", StringComparison.Ordinal)));
    }

    [Fact]
    public void OpensOnlyItsOwnInvitation()
    {
        var box = JoinToken.Create("10.0.0.1", Fingerprint).Seal("secrets");
        var other = JoinToken.Create("10.0.0.1", Fingerprint);

        Assert.Throws<SetupException>(() => other.Open(box));
        Assert.Throws<SetupException>(() => other.Open([1, 2]));
    }

    [Fact]
    public void InvitationAdmitsOnlyTheFirstClaim_ForOneHour()
    {
        using var directory = TempDirectory.Create("join");
        var store = new InvitationStore(directory.Path);
        store.Add("id", new(Now + InvitationStore.Lifetime, [1], [2]), "CA");

        Assert.True(store.Admits("id", "looker", binds: false));
        Assert.True(store.Admits("id", "first", binds: true));
        Assert.True(store.Admits("id", "first", binds: true));
        Assert.False(store.Admits("id", "looker", binds: false));
        Assert.NotNull(store.Find("id", Now.AddMinutes(59)));
        Assert.Null(store.Find("id", Now.AddMinutes(60)));

        store.Add("next", new(Now + InvitationStore.Lifetime, [1], [2]), "another CA");
        Assert.Null(store.Find("id", Now));
    }

    [Theory]
    [InlineData("ca.crt")]
    [InlineData("../../../../../etc/haagent/haagent")]
    [InlineData(null)]
    public void InvitationHasNoOtherFileName(string? id) => Assert.False(InvitationStore.IsId(id));

    [Theory]
    [InlineData(30, null)]
    [InlineData(31, "31 s ahead of that of 10.0.0.1")]
    [InlineData(-7200, "7200 s behind that of 10.0.0.1")]
    public void NamesAWrongClock(int seconds, string? expected)
    {
        var problem = InvitationClient.DescribeSkew(TimeSpan.FromSeconds(seconds), IPAddress.Parse("10.0.0.1"));

        Assert.Equal(expected is null, problem is null);
        Assert.Contains(expected ?? "", problem ?? "", StringComparison.Ordinal);
    }
}
