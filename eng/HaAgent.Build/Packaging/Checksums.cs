using System.Security.Cryptography;

namespace HaAgent.Build.Packaging;

/// <summary>Lists of checksums in the format of sha256sum(1).</summary>
internal static class Checksums
{
    public const string FileName = "SHA256SUMS";

    /// <summary>Returns the SHA-256 hash of a file, in hexadecimal.</summary>
    public static string Hash(string file)
    {
        using var stream = File.OpenRead(file);
        return Convert.ToHexStringLower(SHA256.HashData(stream));
    }

    /// <summary>Lists all files below a directory, and returns the path of the list.</summary>
    public static string Write(string directory)
    {
        var files = Directory.GetFiles(directory, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal);
        var list = Path.Join(directory, FileName);
        File.WriteAllLines(list, files.Select(file => $"{Hash(file)}  {Path.GetRelativePath(directory, file)}"));
        return list;
    }

    /// <summary>Returns the entries of a list. Each name is relative to the directory that the list covers.</summary>
    public static IEnumerable<(string Hash, string Name)> Read(string list) =>
        File.ReadLines(list).Select(line => line.Split("  ", 2)).Select(fields => (fields[0], fields[1]));
}
