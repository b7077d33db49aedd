using System.Security.Cryptography;
using System.Text;
using HaAgent.Configuration.Options;

namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>
/// Shows that both ends of a failsafe request know the password, without sending it. A member that renews its TLS key
/// during a DCS outage cannot publish the new one, so the leader must not send it the password.
/// </summary>
/// <remarks>
/// Both values depend on the key that the server has presented, as with channel binding in SCRAM. Another server
/// therefore cannot pass the request's value on to the member, and cannot compute that of the response. It can only
/// guess the password, at the cost of the key derivation.
/// </remarks>
/// <param name="Key">The fingerprint of the server's TLS key.</param>
internal sealed record KeyProof(string Key, string Request, string Response)
{
    /// <summary>The name of the header, in both the request and the response.</summary>
    public const string Header = "X-HaAgent-Key-Proof";

    private const int Iterations = 100_000;

    /// <summary>Takes tens of milliseconds.</summary>
    public static KeyProof Compute(BasicCredentials credentials, string key)
    {
        var salt = Encoding.ASCII.GetBytes($"haagent failsafe {key}");
        var secret = Rfc2898DeriveBytes.Pbkdf2(
            credentials.ToHeader(),
            salt,
            Iterations,
            HashAlgorithmName.SHA256,
            SHA256.HashSizeInBytes
        );
        return new(key, Sign("request"u8), Sign("response"u8));

        string Sign(ReadOnlySpan<byte> label) => Convert.ToHexStringLower(HMACSHA256.HashData(secret, label));
    }

    public override string ToString() => $"KeyProof {{ Key = {Key} }}";
}
