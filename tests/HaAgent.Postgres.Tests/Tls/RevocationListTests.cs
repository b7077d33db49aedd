using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Postgres.Tls;

namespace HaAgent.Postgres.Tests.Tls;

public sealed class RevocationListTests : IDisposable
{
    private const string EcdsaWithSha1 = "1.2.840.10045.4.1";
    private const string Ed25519 = "1.3.101.112";

    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly ECDsa _foreignKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public void Dispose()
    {
        _key.Dispose();
        _foreignKey.Dispose();
    }

    /// <summary>
    /// Replication uses OpenSSL, which accepts CRLs signed with SHA-1 or Ed25519, so the agent must accept them too.
    /// </summary>
    [Fact]
    public void AcceptsCrl_UnlessSignatureIsVerifiablyWrong()
    {
        using var issuer = CreateCertificate("CN=our");
        using var another = CreateCertificate("CN=another");

        Assert.True(CreateCrl(EcdsaWithSha1, _key, issuer).IsIssuedBy(issuer));
        Assert.False(CreateCrl(EcdsaWithSha1, _foreignKey, issuer).IsIssuedBy(issuer));
        Assert.True(CreateCrl(Ed25519, _foreignKey, issuer).IsIssuedBy(issuer));
        Assert.False(CreateCrl(Ed25519, _foreignKey, issuer).IsIssuedBy(another));
    }

    private X509Certificate2 CreateCertificate(string name) =>
        new CertificateRequest(name, _key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddHours(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );

    private static RevocationList CreateCrl(string algorithm, ECDsa key, X509Certificate2 issuer)
    {
        var der = new CertificateRevocationListBuilder().Build(
            issuer.SubjectName,
            new AnyAlgorithmSigner(algorithm, key),
            1,
            DateTimeOffset.UtcNow.AddDays(1),
            HashAlgorithmName.SHA1,
            X509AuthorityKeyIdentifierExtension.CreateFromIssuerNameAndSerialNumber(
                issuer.SubjectName,
                issuer.SerialNumberBytes.Span
            )
        );
        return Assert.IsType<RevocationList>(RevocationList.TryParse(der));
    }

    /// <summary>
    /// Signs a CRL under any algorithm identifier. The built-in generators support only SHA-256 and stronger hashes.
    /// </summary>
    private sealed class AnyAlgorithmSigner(string algorithm, ECDsa key) : X509SignatureGenerator
    {
        public override byte[] GetSignatureAlgorithmIdentifier(HashAlgorithmName hashAlgorithm)
        {
            var writer = new AsnWriter(AsnEncodingRules.DER);
            using (writer.PushSequence())
            {
                writer.WriteObjectIdentifier(algorithm);
            }

            return writer.Encode();
        }

        public override byte[] SignData(byte[] data, HashAlgorithmName hashAlgorithm) =>
            key.SignData(data, hashAlgorithm, DSASignatureFormat.Rfc3279DerSequence);

        protected override PublicKey BuildPublicKey() => new(key);
    }
}
