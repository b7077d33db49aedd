namespace HaAgent.Testing;

/// <summary>The working copy of the repository from which the tests run.</summary>
public static class Checkout
{
    /// <summary>
    /// The nearest ancestor of the running executable's directory that contains <c>HaAgent.sln</c>, or null.
    /// </summary>
    public static string? RootDirectory { get; } = FindRoot();

    /// <summary>Returns the full path for a path that is relative to <see cref="RootDirectory"/>.</summary>
    public static string GetPath(string relativePath) => Path.Join(RootDirectory, relativePath);

    private static string? FindRoot()
    {
        var directory = AppContext.BaseDirectory;
        while (directory is not null && !File.Exists(Path.Combine(directory, "HaAgent.sln")))
        {
            directory = Path.GetDirectoryName(directory);
        }

        return directory;
    }
}
