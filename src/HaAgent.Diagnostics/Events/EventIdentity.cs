using System.Security.Cryptography;
using System.Text;

namespace HaAgent.Diagnostics.Events;

/// <summary>
/// Derives the ID of an event from values that identify it, so that all members arrive at the same ID.
/// </summary>
public static class EventIdentity
{
    private const int DigestBytes = 10;

    /// <summary>Returns 20 hexadecimal digits.</summary>
    public static string Create(params object?[] parts) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))), 0, DigestBytes);
}
