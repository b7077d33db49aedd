using System.Runtime.InteropServices;

namespace HaAgent.Guard.Linux;

/// <summary>
/// Checks files before they are written, so that a write cannot go to a link, a FIFO or a file that another user has
/// placed at the path.
/// </summary>
/// <remarks>
/// A path is examined and then opened by name. That is safe in a directory with the sticky bit, such as /tmp, where no
/// other user can replace this user's files. See statx(2) and inode(7).
/// </remarks>
public static partial class OwnedFile
{
    private const int CurrentDirectory = -100;
    private const int DoNotFollowLinks = 0x100;
    private const uint BasicFields = 0x7ff;
    private const int CreateExclusively = 0x1 | 0x40 | 0x80 | 0x80000; // O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC
    private const int OwnerOnly = 0x180; // 0600
    private const int AlreadyExists = 17;
    private const uint Root = 0;

    /// <summary>
    /// Whether the path is a regular file that belongs to this user and has no other hard links. Symbolic links are not
    /// followed.
    /// </summary>
    public static bool IsOwnedRegularFile(string path) =>
        Stat(path) is { IsRegular: true, Links: 1 } file && file.Owner == GetEffectiveUser();

    /// <summary>Whether something exists at the path that belongs to another user. Links are not followed.</summary>
    public static bool HasAnotherOwner(string path) => Stat(path) is { } file && file.Owner != GetEffectiveUser();

    /// <summary>
    /// Whether the path is a file with several hard links, or a symbolic link or FIFO with an untrusted owner. The
    /// trusted owners are root, this user and the owner of the parent directory.
    /// </summary>
    public static bool IsUntrustedLink(string path) =>
        Stat(path) switch
        {
            null => false,
            { IsRegular: true } file => file.Links > 1,
            { } other => other.Owner != Root
                && other.Owner != GetEffectiveUser()
                && other.Owner != Stat(Path.GetDirectoryName(Path.GetFullPath(path)) + "/.")?.Owner,
        };

    /// <summary>
    /// Creates an empty file with mode 0600 if nothing exists at the path. After the call,
    /// <see cref="IsOwnedRegularFile"/> is true for the path.
    /// </summary>
    /// <exception cref="IOException">Something else is at the path, or the file cannot be created.</exception>
    public static void EnsureExists(string path)
    {
        var descriptor = Open(path, CreateExclusively, OwnerOnly);
        if (descriptor >= 0)
        {
            _ = Close(descriptor);
            return;
        }

        var error = Marshal.GetLastPInvokeError();
        if (error != AlreadyExists)
        {
            throw new IOException($"{path} cannot be created: {Marshal.GetPInvokeErrorMessage(error)}.");
        }

        if (!IsOwnedRegularFile(path))
        {
            throw new IOException($"{path} is a link, a special file or a file of another user. Remove it.");
        }
    }

    private static StatRecord? Stat(string path) =>
        StatX(CurrentDirectory, path, DoNotFollowLinks, BasicFields, out var found) == 0 ? found : null;

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatX(int directory, string path, int flags, uint mask, out StatRecord found);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint GetEffectiveUser();

    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct StatRecord
    {
        [FieldOffset(16)]
        public uint Links;

        [FieldOffset(20)]
        public uint Owner;

        [FieldOffset(28)]
        public ushort Mode;

        public readonly bool IsRegular => (Mode & 0xF000) == 0x8000;
    }
}
