using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace HaAgent.Platform.Linux;

/// <summary>
/// Derives a short identifier (the key) from the path of a PostgreSQL data directory. The agent uses the key in the
/// names of its runtime files for that directory. Paths that are equal after resolving symbolic links give the same
/// key.
/// </summary>
/// <remarks>
/// The key is based on the path and not on the inode, because the directory may not exist yet, and replica creation
/// replaces the directory while the agent keeps running.
/// </remarks>
public static class DataDirectoryKey
{
    /// <summary>Returns the SHA-256 of the path after resolving symbolic links.</summary>
    public static byte[] Hash(string dataDirectory) => SHA256.HashData(Encoding.UTF8.GetBytes(Resolve(dataDirectory)));

    /// <summary>Returns the key: the first 16 hexadecimal digits of <see cref="Hash"/>.</summary>
    public static string Compute(string dataDirectory) => Convert.ToHexStringLower(Hash(dataDirectory).AsSpan(0, 8));

    /// <summary>Returns the absolute path with symbolic links resolved. Trailing components need not exist.</summary>
    public static string Resolve(string path)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        var missingSuffix = "";

        // Walk up to the nearest ancestor that exists. The loop always ends, because "/" always resolves.
        for (var candidate = full; ; candidate = Path.GetDirectoryName(candidate)!)
        {
            if ((candidate == "/" ? candidate : GetRealPath(candidate)) is { } real)
            {
                return Path.TrimEndingDirectorySeparator(Path.Join(real, missingSuffix));
            }

            missingSuffix = Path.Join(Path.GetFileName(candidate), missingSuffix);
        }
    }

    /// <summary>Returns the path with all symbolic links resolved, or null if the path does not exist.</summary>
    public static unsafe string? GetRealPath(string path)
    {
        var buffer = stackalloc byte[Libc.PATH_MAX];
        return Marshal.PtrToStringUTF8((nint)Libc.realpath(path, buffer));
    }
}
