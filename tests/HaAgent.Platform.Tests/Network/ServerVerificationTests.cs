using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Platform.Network;

namespace HaAgent.Platform.Tests.Network;

public sealed class ServerVerificationTests : IDisposable
{
    private readonly string _rootFile = Path.GetTempFileName();

    public void Dispose()
    {
        Environment.SetEnvironmentVariable("PGSSLROOTCERT", null);
        File.Delete(_rootFile);
    }

    [Theory]
    [InlineData("db", "10.0.0.1"), InlineData("10.0.0.1", "db")]
    public void AcceptsAnAddressInAName_WithTheCaOfTheEnvironment(string commonName, string dnsName)
    {
        using var key = ECDsa.Create();
        var request = new CertificateRequest($"CN={commonName}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(dnsName);
        request.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        File.WriteAllText(_rootFile, certificate.ExportCertificatePem());
        Environment.SetEnvironmentVariable("PGSSLROOTCERT", _rootFile);

        var verification = ServerVerification.FromOptions(
            new Dictionary<string, string> { ["sslmode"] = "verify-full" }
        )!;

        Assert.True(verification.Verify("10.0.0.1", certificate, presentedChain: null));
        Assert.Throws<AuthenticationException>(() =>
            verification.Verify("10.0.0.2", certificate, presentedChain: null)
        );
    }
}
