using System.Runtime.InteropServices;
using HaAgent.Linux;

namespace HaAgent.Guard.Linux;

/// <summary>Keeps writes from going through a link, a FIFO or a file that another user has put at a path.</summary>
/// <remarks>
/// A path is examined and then opened by name. That is safe in a directory with the sticky bit, such as /tmp, where
/// no other user can replace a file of ours. See statx(2) and inode(7).
/// </remarks>
public static class OwnedFile
{
    private const int CreateExclusively = Libc.O_WRONLY | Libc.O_CREAT | Libc.O_EXCL | Libc.O_CLOEXEC;
    private const uint Root = 0;

    /// <summary>Whether this is a regular file of this user that has no other name. Links are not followed.</summary>
    public static bool IsOwnedRegularFile(string path) =>
        Stat(path) is { IsRegularFile: true, Links: 1 } file && file.Owner == Libc.geteuid();

    /// <summary>Whether something exists at the path that belongs to another user. Links are not followed.</summary>
    public static bool HasAnotherOwner(string path) => Stat(path) is { } file && file.Owner != Libc.geteuid();

    /// <summary>
    /// Whether this is a hard link, or a symbolic link or FIFO whose owner is not root, this user or the owner of its
    /// directory.
    /// </summary>
    public static bool IsUntrustedLink(string path) =>
        Stat(path) switch
        {
            null => false,
            { IsRegularFile: true } file => file.Links > 1,
            { } other => other.Owner != Root
                && other.Owner != Libc.geteuid()
                && other.Owner != Stat(Path.GetDirectoryName(Path.GetFullPath(path)) + "/.")?.Owner,
        };

    /// <summary>
    /// Creates an empty file with mode 0600 if the path is free. Afterwards <see cref="IsOwnedRegularFile"/> holds.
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
            throw new IOException($"{path} cannot be created: {Marshal.GetPInvokeErrorMessage(error)}.");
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
