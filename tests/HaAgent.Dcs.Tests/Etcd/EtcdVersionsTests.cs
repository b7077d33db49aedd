using HaAgent.Dcs.Etcd.Client;

namespace HaAgent.Dcs.Tests.Etcd;

public sealed class EtcdVersionsTests
{
    [Theory]
    [InlineData("3.3.10", 15247, "3.4.43")]
    [InlineData("3.4.23", 15247, "3.4.43")]
    [InlineData("3.4.31", 20418, "3.4.43")]
    [InlineData("3.4.41", 20418, "3.4.43")]
    [InlineData("3.5.2", 13766, "3.5.29")]
    [InlineData("3.5.12", 15247, "3.5.29")]
    [InlineData("3.5.13", 20418, "3.5.29")]
    [InlineData("3.5.27", 20418, "3.5.29")]
    [InlineData("3.6.0-rc.1", 20418, "3.6.10")]
    [InlineData("3.6.8", 20418, "3.6.10")]
    public void NamesTheGravestBug_AndAVersionWithoutAny(string version, int issue, string recommended) =>
        Assert.EndsWith(
            $"#{issue}). Upgrade to {recommended} or later",
            EtcdVersions.GetWarning(version),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("3.4.42")]
    [InlineData("3.5.28")]
    [InlineData("3.6.9")]
    [InlineData("3.7.0")]
    [InlineData("not a version")]
    public void DoesNotWarn_WhenVersionIsFixedOrUnknown(string version) =>
        Assert.Null(EtcdVersions.GetWarning(version));
}
