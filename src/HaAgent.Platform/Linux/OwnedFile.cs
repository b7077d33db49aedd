using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary>
/// Checks files before they are written, so that a write cannot go to a link, a FIFO or a file that another user has
/// placed at the path.
/// </summary>
/// <remarks>
/// A path is examined first and opened by name afterward. That is safe even in a shared directory such as /tmp, because
/// the sticky bit prevents other users from replacing this user's file in between. See statx(2) and inode(7).
/// </remarks>
public static class OwnedFile
{
    private const int CreateExclusively = Libc.O_WRONLY | Libc.O_CREAT | Libc.O_EXCL | Libc.O_CLOEXEC;
    private const uint RootUid = 0;

    /// <summary>
    /// Whether the path is a regular file that belongs to this user and has no other hard links. Symbolic links are not
    /// followed.
    /// </summary>
    public static bool IsOwnedRegularFile(string path) =>
        Stat(path) is { IsRegularFile: true, Links: 1 } file && file.Owner == Libc.geteuid();

    /// <summary>Whether the path exists and belongs to another user. Symbolic links are not followed.</summary>
    public static bool HasAnotherOwner(string path) => Stat(path) is { } file && file.Owner != Libc.geteuid();

    /// <summary>
    /// Whether the path is a regular file with several hard links, or is anything else (such as a symbolic link or a
    /// FIFO) with an untrusted owner. The trusted owners are root, this user and the owner of the parent directory.
    /// </summary>
    public static bool IsUntrustedLinkOrSpecialFile(string path) =>
        Stat(path) switch
        {
            null => false,
            { IsRegularFile: true } file => file.Links > 1,
            { } other => other.Owner != RootUid
                && other.Owner != Libc.geteuid()
                && other.Owner != Stat(Path.GetDirectoryName(Path.GetFullPath(path)) + "/.")?.Owner,
        };

    /// <summary>
    /// Creates an empty file with mode 0600 if nothing exists at the path. After the call,
    /// <see cref="IsOwnedRegularFile"/> is true for the path.
    /// </summary>
    /// <exception cref="IOException">Something else is at the path, or the file cannot be created.</exception>
    public static void EnsureExists(string path)
    {
        var descriptor = Libc.open(path, CreateExclusively, Libc.S_IRUSR | Libc.S_IWUSR);
        if (descriptor >= 0)
        {
            _ = Libc.close(descriptor);
            return;
        }

        var error = Marshal.GetLastPInvokeError();
        if (error != Libc.EEXIST)
        {
            throw new IOException($"{path} cannot be created: {Marshal.GetPInvokeErrorMessage(error)}.", error);
        }

        if (!IsOwnedRegularFile(path))
        {
            throw new IOException($"{path} is a link, a special file or a file of another user. Remove it.");
        }
    }

    private static StatxBuffer? Stat(string path) =>
        Libc.statx(Libc.AT_FDCWD, path, Libc.AT_SYMLINK_NOFOLLOW, Libc.STATX_BASIC_STATS, out var found) == 0
            ? found
            : null;
}
