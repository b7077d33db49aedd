using System.Runtime.InteropServices;
using System.Text;

namespace HaAgent.Postgres.Config;

/// <summary>
/// Stores a short text in an extended attribute of a directory (xattr(7)). The attribute survives a reboot and the
/// removal of the directory's contents.
/// </summary>
internal static unsafe partial class FolderAttribute
{
    private const int Longest = 4096;

    /// <summary>
    /// Returns the value, or null if the attribute is not set or the file system does not support it.
    /// </summary>
    public static string? Read(string folder, string name)
    {
        var buffer = stackalloc byte[Longest];
        var length = GetAttribute(folder, Name(name), buffer, Longest);
        return length < 0 ? null : Encoding.UTF8.GetString(buffer, (int)length);
    }

    /// <summary>
    /// Sets the attribute. Does nothing if the directory is missing or the file system has no extended attributes.
    /// </summary>
    /// <exception cref="IOException">The directory could not be fsynced.</exception>
    public static void Write(string folder, string name, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        fixed (byte* value = bytes)
        {
            if (SetAttribute(folder, Name(name), value, (nuint)bytes.Length, 0) == 0)
            {
                UnixFile.SynchronizeDirectory(folder);
            }
        }
    }

    public static void Remove(string folder, string name)
    {
        if (RemoveAttribute(folder, Name(name)) == 0)
        {
            UnixFile.SynchronizeDirectory(folder);
        }
    }

    private static string Name(string name) => "user.haagent." + name;

    [LibraryImport("libc", EntryPoint = "getxattr", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint GetAttribute(string path, string name, byte* value, nuint size);

    [LibraryImport("libc", EntryPoint = "setxattr", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetAttribute(string path, string name, byte* value, nuint size, int flags);

    [LibraryImport("libc", EntryPoint = "removexattr", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RemoveAttribute(string path, string name);
}
