using System.Security.Cryptography.X509Certificates;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Local;
using HaAgent.Testing;

namespace HaAgent.Tests.HostSetup;

public class ClusterAuthorityTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    private readonly ClusterAuthority _first = ClusterAuthority.Create("shop", Now);

    [Fact]
    public void RekeyKeepsOldClients_AndShutsOutTheOldKey()
    {
        var both = ClusterAuthority.Parse(_first.CreateSuccessor("shop", Now).ToPem());
        var second = ClusterAuthority.Parse(both.WithoutPrevious().ToPem());
        var third = second.CreateSuccessor("shop", Now).WithoutPrevious();

        Assert.True(both.Succeeds(_first));
        Assert.True(Trusts(both, _first));
        Assert.True(Trusts(_first, second));
        Assert.True(Trusts(_first, third));
        Assert.True(Trusts(second, second));
        Assert.False(Trusts(second, _first));
        Assert.False(Trusts(third, second));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(240, false)]
    [InlineData(245, true)]
    [InlineData(400, true)]
    public void CertificateIsDue_InItsLastThird(int days, bool isDue)
    {
        using var directory = TempDirectory.Create("tls");
        var file = Write(directory);

        Assert.Equal(isDue, file.IsDue(_first, Now.AddDays(days)));
    }

    [Fact]
    public void CertificateIsDue_IfItDoesNotFit()
    {
        using var directory = TempDirectory.Create("tls");
        var file = Write(directory);

        Assert.True(file.IsDue(_first.CreateSuccessor("shop", Now), Now));
        Assert.True((file with { Names = [.. file.Names, "10.0.0.100"] }).IsDue(_first, Now));
        Assert.True((file with { CommonName = "db1-other" }).IsDue(_first, Now));
        File.WriteAllText(file.Path, "damaged");
        Assert.True(file.IsDue(_first, Now));
    }

    [Fact]
    public void NamesADamagedKeyFile() =>
        Assert.Throws<SetupException>(() => ClusterAuthority.Parse(_first.TrustedPem));

    private CertificateFile Write(TempDirectory directory)
    {
        var file = new CertificateFile(
            directory.GetFilePath("member.pem"),
            "postgres",
            "db1-0123",
            ["10.0.0.1", "fd00::1", "DB_1", "7"]
        );
        File.WriteAllText(
            file.Path,
            _first.Issue(file.CommonName, file.Names, Now + ClusterAuthority.CertificateLifetime)
        );
        return file;
    }

    private static bool Trusts(ClusterAuthority verifier, ClusterAuthority issuer)
    {
        var pem = issuer.Issue("db1", ["10.0.0.1"], Now.AddDays(1));
        using var certificate = X509Certificate2.CreateFromPem(pem);
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.CustomTrustStore.ImportFromPem(verifier.TrustedPem);
        chain.ChainPolicy.ExtraStore.ImportFromPem(pem);
        return chain.Build(certificate);
    }
}
