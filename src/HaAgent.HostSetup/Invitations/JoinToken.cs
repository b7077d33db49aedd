using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Invitations;

/// <summary>
/// A token: the address of a member, the SHA-256 fingerprint of the CA, and a secret. The name of the invitation and
/// its key are derived from the secret, so the agent that serves the invitation cannot read it.
/// </summary>
internal sealed class JoinToken
{
    public const string Prefix = "ha1-";

    private const int SecretSize = 16;
    private const int FingerprintSize = 32;
    private const int ChecksumSize = 2;
    private const int NonceSize = 12;
    private const int TagSize = 16;

    private readonly byte[] _secret;

    private JoinToken(byte[] secret, string fingerprint, IPAddress address) =>
        (_secret, Fingerprint, Address) = (secret, fingerprint, address);

    public string Fingerprint { get; }

    public IPAddress Address { get; }

    public string InvitationId => Convert.ToHexStringLower(Derive("id", 16));

    public static JoinToken Create(string address, string fingerprint) =>
        new(RandomNumberGenerator.GetBytes(SecretSize), fingerprint, IPAddress.Parse(address));

    /// <summary>
    /// Parses a token. The rest of the printed line, quotes and line breaks may have been copied too.
    /// </summary>
    /// <exception cref="SetupException">The text is no intact token. The message does not repeat it.</exception>
    public static JoinToken Parse(string text)
    {
        var start = text.IndexOf(Prefix, StringComparison.Ordinal);
        var encoded =
            start < 0
                ? throw new SetupException(
                    $"A token begins with '{Prefix}'. 'haagent token' on a data member prints one."
                )
                : text[(start + Prefix.Length)..].Trim().TrimEnd('"', '\'');
        var bytes = Base64Url.IsValid(encoded) ? Base64Url.DecodeFromChars(encoded) : [];
        const int AddressStart = SecretSize + FingerprintSize;
        if (
            bytes.Length - AddressStart - ChecksumSize is not (4 or 16)
            || !bytes.SequenceEqual(AddChecksum(bytes[..^ChecksumSize]))
        )
        {
            throw new SetupException("The token is incomplete or mistyped. Copy it again.");
        }

        return new(
            bytes[..SecretSize],
            Convert.ToHexString(bytes[SecretSize..AddressStart]),
            new(bytes[AddressStart..^ChecksumSize])
        );
    }

    /// <summary>
    /// Returns the text of the token. This is not <c>ToString</c>, so that no message can contain it.
    /// </summary>
    public string Reveal() =>
        Prefix
        + Base64Url.EncodeToString(
            AddChecksum([.. _secret, .. Convert.FromHexString(Fingerprint), .. Address.GetAddressBytes()])
        );

    /// <summary>Encrypts a text with AES-GCM.</summary>
    public byte[] Seal(string text)
    {
        var plain = Encoding.UTF8.GetBytes(text);
        var (nonce, tag, cipher) = (
            RandomNumberGenerator.GetBytes(NonceSize),
            new byte[TagSize],
            new byte[plain.Length]
        );
        using var aes = new AesGcm(Derive("key", 32), TagSize);
        aes.Encrypt(nonce, plain, cipher, tag);
        return [.. nonce, .. tag, .. cipher];
    }

    /// <exception cref="SetupException">The bytes were not sealed with this token.</exception>
    public string Open(byte[] box)
    {
        try
        {
            var cipher = box.AsSpan(NonceSize + TagSize);
            var plain = new byte[cipher.Length];
            using var aes = new AesGcm(Derive("key", 32), TagSize);
            aes.Decrypt(box.AsSpan(0, NonceSize), cipher, box.AsSpan(NonceSize, TagSize), plain);
            return Encoding.UTF8.GetString(plain);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new SetupException($"The invitation from {Address} is damaged. Run 'haagent token' there again.");
        }
    }

    private static byte[] AddChecksum(byte[] bytes) => [.. bytes, .. SHA256.HashData(bytes)[..ChecksumSize]];

    private byte[] Derive(string purpose, int size) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, size, info: Encoding.ASCII.GetBytes($"haagent {purpose}"));
}
