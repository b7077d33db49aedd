using System.Runtime.InteropServices;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Checks the type and the owner of a file, and this user's access to it. The .NET file API does not expose this
/// information.
/// </summary>
/// <remarks>Uses statx(2), whose structure has the same layout on every architecture.</remarks>
internal static partial class FileAccessChecks
{
    private const int CurrentDirectory = -100;
    private const int DoNotFollowLinks = 0x100;
    private const uint BasicFields = 0x7ff;
    private const int GroupAndOthers = 0x3F;
    private const int Readable = 4;
    private const int Writable = 2;
    private const int Searchable = 1;
    private const int Executable = 1;
    private const int FileTypeMask = 0xF000;
    private const int PermissionMask = 0xFFF;

    private enum Kind
    {
        Other,
        Directory = 0x4000,
        Regular = 0x8000,
        Link = 0xA000,
    }

    public static uint EffectiveUser => GetEffectiveUserId();

    /// <summary>
    /// Returns whether the path is a regular file. Follows symbolic links. Reading a pipe, a socket or a device instead
    /// could block forever.
    /// </summary>
    public static bool IsRegularFile(string path) => Stat(path, followLinks: true) is { Kind: Kind.Regular };

    /// <summary>
    /// Returns whether the path is a directory that this user owns and that no other user can access. Does not follow
    /// symbolic links.
    /// </summary>
    public static bool IsPrivateDirectory(string path) =>
        Stat(path, followLinks: false) is { Kind: Kind.Directory } found
        && found.Owner == EffectiveUser
        && (found.Mode & GroupAndOthers) == 0;

    /// <summary>Returns whether every user can read the file. Follows symbolic links.</summary>
    public static bool IsReadableByAll(string path) =>
        Stat(path, followLinks: true) is { } found && (found.Mode & Readable) != 0;

    public static bool CanCreateIn(string directory) => Access(directory, Writable | Searchable) == 0;

    /// <summary>
    /// Returns whether the path is a regular file that this user can execute. Follows symbolic links.
    /// </summary>
    public static bool IsExecutable(string path) => IsRegularFile(path) && Access(path, Executable) == 0;

    public static bool CanRead(string path) => Access(path, Readable) == 0;

    private static (Kind Kind, uint Owner, int Mode)? Stat(string path, bool followLinks)
    {
        var error = StatX(CurrentDirectory, path, followLinks ? 0 : DoNotFollowLinks, BasicFields, out var found);
        return error == 0 ? ((Kind)(found.Mode & FileTypeMask), found.Owner, found.Mode & PermissionMask) : null;
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatX(int directory, string path, int flags, uint mask, out StatxRecord found);

    [LibraryImport("libc", EntryPoint = "access", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint GetEffectiveUserId();

    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct StatxRecord
    {
        [FieldOffset(20)]
        public uint Owner;

        [FieldOffset(28)]
        public ushort Mode;
    }
}
