using HaAgent.Model.Cluster;

namespace HaAgent.Model.Tests.Cluster;

/// <summary>The deadline record stores fingerprints, and an upgraded agent compares them with the DCS.</summary>
public class LeaseIdTests
{
    private const string Session = "adf4238a-882b-9ddc-4a9d-5b6758e4159e";

    [Fact]
    public void FingerprintOfNumberIsWhatEarlierVersionsStored() =>
        Assert.Equal(0x694d77aa9e38260f, LeaseId.FromNumber(0x694d77aa9e38260f).Fingerprint);

    [Fact]
    public void FingerprintOfTextIsTheSameInEveryProcess() =>
        Assert.Equal(1753224098355285297, LeaseId.FromText(Session).Fingerprint);

    [Fact]
    public void TextIsPreserved() => Assert.Equal(Session, LeaseId.FromText(Session).ToString());

    [Fact]
    public void EmptyIdsMeanNoLease() =>
        Assert.All([LeaseId.FromNumber(0), LeaseId.FromText(""), LeaseId.FromText(null)], id => Assert.True(id.IsNone));
}
