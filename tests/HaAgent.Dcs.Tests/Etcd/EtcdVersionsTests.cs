using HaAgent.Dcs.Etcd.Client;

namespace HaAgent.Dcs.Tests.Etcd;

public sealed class EtcdVersionsTests
{
    [Theory]
    [InlineData("3.3.10", "3.4.31")]
    [InlineData("3.4.23", "3.4.31")]
    [InlineData("3.4.31", null)]
    [InlineData("3.5.12", "3.5.13")]
    [InlineData("3.5.13", null)]
    [InlineData("3.6.0-rc.1", null)]
    [InlineData("not a version", null)]
    public void NamesFixedVersion_WhenVersionHasLeaseBug(string version, string? fixedIn)
    {
        var warning = EtcdVersions.GetWarning(version);
        Assert.Equal(fixedIn is null, warning is null);
        Assert.Contains(fixedIn ?? "", warning ?? "", StringComparison.Ordinal);
    }
}
