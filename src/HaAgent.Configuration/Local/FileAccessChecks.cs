using HaAgent.Platform.Linux;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Checks the type and the owner of a file, and whether the user that runs this process can access the file. The checks
/// call libc, because the .NET file API does not expose this information.
/// </summary>
public static class FileAccessChecks
{
    public static uint EffectiveUserId => Libc.geteuid();

    /// <summary>
    /// Returns whether the path is a regular file, following symbolic links. Callers check this before they read a
    /// file, because reading a pipe, a socket or a device could block forever.
    /// </summary>
    public static bool IsRegularFile(string path) => Stat(path, followLinks: true) is { IsRegularFile: true };

    /// <summary>
    /// Returns whether the path is a directory that this user owns and that no other user can access. Does not follow
    /// symbolic links.
    /// </summary>
    public static bool IsPrivateDirectory(string path) =>
        Stat(path, followLinks: false) is { IsDirectory: true } status
        && status.Owner == EffectiveUserId
        && (status.Mode & (Libc.S_IRWXG | Libc.S_IRWXO)) == 0;

    /// <summary>
    /// Returns whether the file's mode grants read access to others (<c>o+r</c>). Follows symbolic links.
    /// </summary>
    public static bool IsReadableByAll(string path) =>
        Stat(path, followLinks: true) is { } status && (status.Mode & Libc.S_IROTH) != 0;

    public static bool CanCreateIn(string directory) => Libc.access(directory, Libc.W_OK | Libc.X_OK) == 0;

    public static bool CanRead(string path) => Libc.access(path, Libc.R_OK) == 0;

    private static StatxBuffer? Stat(string path, bool followLinks)
    {
        var flags = followLinks ? 0 : Libc.AT_SYMLINK_NOFOLLOW;
        return Libc.statx(Libc.AT_FDCWD, path, flags, Libc.STATX_BASIC_STATS, out var status) == 0 ? status : null;
    }
}
