namespace HaAgent.Testing;

/// <summary>
/// A temporary directory for one test. The directory belongs to <see cref="ServiceUser"/> and is deleted on disposal.
/// </summary>
/// <remarks>
/// The parent directory is <c>HAAGENT_TEST_ROOT</c>. <c>build.sh</c> creates that directory, and afterwards looks for
/// leaked processes that run in it. If <c>HAAGENT_TEST_KEEP</c> is set, nothing is deleted.
/// </remarks>
public sealed class TempDirectory : IDisposable
{
    private const UnixFileMode OwnerWritesAllRead =
        UnixFileMode.UserRead
        | UnixFileMode.UserWrite
        | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead
        | UnixFileMode.GroupExecute
        | UnixFileMode.OtherRead
        | UnixFileMode.OtherExecute;

    private TempDirectory(string path) => Path = path;

    /// <summary>The path. It is kept short, because the path of a Unix socket is limited to 107 characters.</summary>
    public string Path { get; }

    /// <summary>
    /// The parent of all such directories: <c>HAAGENT_TEST_ROOT</c>, or else the system's temporary directory.
    /// </summary>
    public static string Root =>
        Environment.GetEnvironmentVariable("HAAGENT_TEST_ROOT") is { Length: > 0 } root
            ? root
            : System.IO.Path.GetTempPath();

    /// <summary>Creates a directory with a random name.</summary>
    /// <param name="label">A few letters that identify the directory's purpose.</param>
    /// <param name="withSpace">Whether to put a space and a quote into the name.</param>
    public static TempDirectory Create(string label, bool withSpace = false)
    {
        var name = $"ha-{label}{(withSpace ? " it's " : "-")}{System.IO.Path.GetRandomFileName()[..6]}";
        return new TempDirectory(ServiceUser.CreateDirectory(System.IO.Path.Combine(Root, name), OwnerWritesAllRead));
    }

    /// <summary>Creates a subdirectory with the same owner and mode, and returns its path.</summary>
    public string CreateSubdirectory(string name) => CreateIn(Path, name);

    /// <summary>
    /// Creates a directory in <paramref name="parent"/>, makes <see cref="ServiceUser"/> its owner, and returns its
    /// path.
    /// </summary>
    public static string CreateIn(string parent, string name) =>
        ServiceUser.CreateDirectory(System.IO.Path.Combine(parent, name), OwnerWritesAllRead);

    public string GetFilePath(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose()
    {
        if (Environment.GetEnvironmentVariable("HAAGENT_TEST_KEEP") is null or "")
        {
            // A killed server may still be writing its last file, so retry if the deletion fails.
            for (var attempt = 0; Directory.Exists(Path); attempt++)
            {
                try
                {
                    Directory.Delete(Path, recursive: true);
                }
                catch (IOException) when (attempt < 50)
                {
                    Thread.Sleep(20);
                }
            }
        }
    }
}
