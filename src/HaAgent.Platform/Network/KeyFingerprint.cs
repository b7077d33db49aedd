using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Platform.Network;

/// <summary>Identifies the key of a certificate. A renewal with the same key does not change the result.</summary>
public static class KeyFingerprint
{
    /// <summary>Returns the SHA-256 digest of the SubjectPublicKeyInfo, in lowercase hexadecimal.</summary>
    public static string Of(X509Certificate2 certificate) =>
        Convert.ToHexStringLower(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo()));
}
