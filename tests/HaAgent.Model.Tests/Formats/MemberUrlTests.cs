using HaAgent.Model.Formats;

namespace HaAgent.Model.Tests.Formats;

public class MemberUrlTests
{
    [Theory]
    [InlineData("http://::1:8008/patroni", "http://[::1]:8008/patroni")]
    [InlineData("https://2001:db8::7:8008/patroni", "https://[2001:db8::7]:8008/patroni")]
    [InlineData(
        "postgres://user@2001:db8:0:0:0:0:0:7:5432/postgres?a=b",
        "postgres://user@[2001:db8:0:0:0:0:0:7]:5432/postgres?a=b"
    )]
    [InlineData("http://2001:db8:0:0:0:0:0:7", "http://[2001:db8:0:0:0:0:0:7]")]
    public void AddsBracketsAroundIpv6Address(string written, string expected) =>
        Assert.Equal(expected, MemberUrl.BracketIpv6Host(written));

    [Theory]
    [InlineData("http://[::1]:8008/patroni")]
    [InlineData("http://10.0.0.1:8008/patroni")]
    [InlineData("http://db-1.example.org/patroni")]
    [InlineData("nonsense")]
    [InlineData("")]
    [InlineData(null)]
    public void LeavesOtherUrlsUnchanged(string? written) => Assert.Equal(written, MemberUrl.BracketIpv6Host(written));
}
