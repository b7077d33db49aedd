using System.Runtime.InteropServices;
using System.Text;
using HaAgent.Platform.Linux;

namespace HaAgent.Platform.FileSystem;

/// <summary>
/// Stores a short text in an extended attribute of a directory (xattr(7)). The attribute survives a reboot and the
/// removal of the directory's contents.
/// </summary>
public static unsafe class DirectoryAttribute
{
    private const int MaxValueBytes = 4096;

    /// <summary>Returns the attribute's value, or null if the attribute is not set or not available.</summary>
    /// <exception cref="IOException">The file system has reported an error.</exception>
    public static string? Read(string directory, string name)
    {
        var buffer = stackalloc byte[MaxValueBytes];
        var length = Libc.getxattr(directory, GetQualifiedName(name), buffer, MaxValueBytes);
        if (length < 0 && Marshal.GetLastPInvokeError() is Libc.EIO or Libc.ESTALE or Libc.EUCLEAN)
        {
            throw new IOException($"{directory} could not be examined: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        return length < 0 ? null : Encoding.UTF8.GetString(buffer, (int)length);
    }

    /// <summary>
    /// Sets the attribute. A failure to set it is ignored, for example if the directory is missing or the file system
    /// has no extended attributes.
    /// </summary>
    /// <exception cref="IOException">The directory could not be fsynced.</exception>
    public static void Write(string directory, string name, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        fixed (byte* value = bytes)
        {
            if (Libc.setxattr(directory, GetQualifiedName(name), value, (nuint)bytes.Length, 0) == 0)
            {
                UnixFileSystem.FsyncDirectory(directory);
            }
        }
    }

    /// <summary>Removes the attribute. As in <see cref="Write"/>, a failure to do so is ignored.</summary>
    /// <exception cref="IOException">The directory could not be fsynced.</exception>
    public static void Remove(string directory, string name)
    {
        if (Libc.removexattr(directory, GetQualifiedName(name)) == 0)
        {
            UnixFileSystem.FsyncDirectory(directory);
        }
    }

    internal static string GetQualifiedName(string name) => "user.haagent." + name;
}
