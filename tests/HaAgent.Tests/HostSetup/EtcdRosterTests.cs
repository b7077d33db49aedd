using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;

namespace HaAgent.Tests.HostSetup;

/// <summary>Each letter of a roster is a member: V is a voter, L a learner, and lower case means down.</summary>
public class EtcdRosterTests
{
    [Theory]
    [InlineData("VVV", "db2 db3")]
    [InlineData("vVV", "db2 db3")]
    [InlineData("VV", "db2")]
    [InlineData("VL", "db2")]
    [InlineData("lV", "db2")]
    [InlineData("VVVv", "db2 db3 db4")]
    [InlineData("VVv", null)]
    [InlineData("Vl", null)]
    [InlineData("V", null)]
    public void RemovesTheFirstMember_OnlyIfAQuorumRemains(string members, string? remaining)
    {
        var roster = Create(members);

        string Remove() => string.Join(' ', roster.GetVotersWithout(roster.Members[0]).Select(peer => peer.Name));

        Assert.Equal(remaining, Record.Exception(Remove) is SetupException ? null : Remove());
    }

    [Theory]
    [InlineData("VL", false)]
    [InlineData("VV", false)]
    [InlineData("VVV", true)]
    [InlineData("VVv", false)]
    [InlineData("VVVv", false)]
    [InlineData("VVVVv", true)]
    public void ToleratesALoss_OnlyWithASpareVoter(string members, bool expected) =>
        Assert.Equal(expected, Create(members).ToleratesLoss);

    [Theory]
    [InlineData("3.4.23", "3.4.1", true)]
    [InlineData("3.4.23", "3.5.16", true)]
    [InlineData("3.5.26", "3.6.5", true)]
    [InlineData("3.6.1", "3.6.0", true)]
    [InlineData("3.5.16", "3.4.23", false)]
    [InlineData("3.4.23", "3.6.5", false)]
    [InlineData("3.5.16", "3.6.5", false)]
    public void AdmitsOnlyACompatibleVersion(string cluster, string own, bool expected) =>
        Assert.Equal(
            expected,
            Record.Exception(() => Create("VL", cluster).RequireCompatible(Version.Parse(own))) is null
        );

    private static EtcdRoster Create(string members, string version = "3.5.16") =>
        new([
            .. members.Select(
                (kind, index) =>
                    new EtcdPeer(
                        (ulong)index,
                        $"db{index + 1}",
                        new($"https://10.0.0.{index + 1}:2380"),
                        ClientUrl: null,
                        kind is 'L' or 'l'
                    )
                    {
                        Version = char.IsUpper(kind) ? Version.Parse(version) : null,
                    }
            ),
        ]);
}
