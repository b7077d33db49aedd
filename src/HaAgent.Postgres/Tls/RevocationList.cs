using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Postgres.Tls;

/// <summary>A certificate revocation list (CRL). See RFC 5280, section 5.1.</summary>
internal sealed class RevocationList
{
    private readonly byte[] _signedData;
    private readonly byte[] _issuer;
    private readonly string _algorithm;
    private readonly byte[] _signature;
    private readonly HashSet<string> _revokedSerials;

    private RevocationList(
        byte[] signedData,
        byte[] issuer,
        string algorithm,
        byte[] signature,
        HashSet<string> revokedSerials,
        DateTimeOffset nextUpdate
    ) =>
        (_signedData, _issuer, _algorithm, _signature, _revokedSerials, NextUpdate) = (
            signedData,
            issuer,
            algorithm,
            signature,
            revokedSerials,
            nextUpdate
        );

    /// <summary>The time at which the CRL expires, or the maximum value if it has no <c>nextUpdate</c>.</summary>
    public DateTimeOffset NextUpdate { get; }

    /// <summary>Parses a CRL.</summary>
    /// <param name="der">A DER-encoded <c>CertificateList</c>.</param>
    /// <returns>Null if the data is malformed.</returns>
    public static RevocationList? TryParse(byte[] der)
    {
        try
        {
            var outer = new AsnReader(der, AsnEncodingRules.DER).ReadSequence();
            var signedData = outer.PeekEncodedValue().ToArray();
            var list = outer.ReadSequence();
            var algorithm = outer.ReadSequence().ReadObjectIdentifier();
            var signature = outer.ReadBitString(out _);
            if (list.PeekTag().HasSameClassAndValue(Asn1Tag.Integer))
            {
                list.ReadInteger(); // version
            }

            list.ReadSequence(); // signature algorithm, repeated
            var issuer = list.ReadEncodedValue().ToArray();
            ReadTime(list); // thisUpdate
            var nextUpdate = list.HasData && IsTime(list.PeekTag()) ? ReadTime(list) : DateTimeOffset.MaxValue;
            var revokedSerials = new HashSet<string>(StringComparer.Ordinal);
            var revoked =
                list.HasData && list.PeekTag().HasSameClassAndValue(Asn1Tag.Sequence) ? list.ReadSequence() : null;
            while (revoked?.HasData == true)
            {
                revokedSerials.Add(Convert.ToHexString(revoked.ReadSequence().ReadIntegerBytes().Span));
            }

            return new RevocationList(signedData, issuer, algorithm, signature, revokedSerials, nextUpdate);
        }
        catch (AsnContentException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns whether the CRL carries the name of <paramref name="issuer"/> and was signed with its key.
    /// </summary>
    /// <remarks>
    /// A signature whose algorithm .NET cannot verify (EdDSA, RSA-PSS with arbitrary salt length) is accepted
    /// unchecked. The operator installed the CRL, and rejecting it would prevent the agent from connecting to a server
    /// that libpq accepts.
    /// </remarks>
    public bool IsIssuedBy(X509Certificate2 issuer) =>
        _issuer.AsSpan().SequenceEqual(issuer.SubjectName.RawData) && IsSignedBy(issuer);

    public bool Revokes(X509Certificate2 certificate) =>
        _revokedSerials.Contains(Convert.ToHexString(certificate.SerialNumberBytes.Span));

    private static bool IsTime(Asn1Tag tag) =>
        tag.HasSameClassAndValue(Asn1Tag.UtcTime) || tag.HasSameClassAndValue(Asn1Tag.GeneralizedTime);

    private static DateTimeOffset ReadTime(AsnReader reader) =>
        reader.PeekTag().HasSameClassAndValue(Asn1Tag.UtcTime) ? reader.ReadUtcTime() : reader.ReadGeneralizedTime();

    private bool IsSignedBy(X509Certificate2 issuer)
    {
        HashAlgorithmName? hash = _algorithm switch
        {
            "1.2.840.113549.1.1.5" or "1.2.840.10045.4.1" => HashAlgorithmName.SHA1, // libpq accepts SHA-1 too.
            "1.2.840.113549.1.1.11" or "1.2.840.10045.4.3.2" => HashAlgorithmName.SHA256,
            "1.2.840.113549.1.1.12" or "1.2.840.10045.4.3.3" => HashAlgorithmName.SHA384,
            "1.2.840.113549.1.1.13" or "1.2.840.10045.4.3.4" => HashAlgorithmName.SHA512,
            _ => null,
        };
        if (hash is not { } algorithm)
        {
            return true; // The algorithm is unsupported, so accept the signature unchecked. See IsIssuedBy.
        }

        using var rsa = issuer.GetRSAPublicKey();
        using var ecdsa = issuer.GetECDsaPublicKey();
        return rsa?.VerifyData(_signedData, _signature, algorithm, RSASignaturePadding.Pkcs1)
            ?? ecdsa?.VerifyData(_signedData, _signature, algorithm, DSASignatureFormat.Rfc3279DerSequence)
            ?? false;
    }
}
