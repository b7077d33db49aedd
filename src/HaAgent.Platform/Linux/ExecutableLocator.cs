namespace HaAgent.Platform.Linux;

/// <summary>Looks up an executable in <c>PATH</c>, as a shell would.</summary>
public static class ExecutableLocator
{
    /// <summary>Returns the path of the executable, or null if it is not found.</summary>
    /// <param name="name">A file name, or a path, which is only checked.</param>
    /// <param name="searchPath">Directories, separated by colons.</param>
    public static string? Find(string name, string? searchPath)
    {
        var directories = searchPath?.Split(':', StringSplitOptions.RemoveEmptyEntries) ?? [];
        var candidates = name.Contains('/', StringComparison.Ordinal)
            ? [name]
            : directories.Select(directory => Path.Combine(directory, name));
        return candidates.FirstOrDefault(IsExecutable);
    }

    /// <summary>Returns whether the path is a file that this user can execute. Follows symbolic links.</summary>
    public static bool IsExecutable(string path) => File.Exists(path) && Libc.access(path, Libc.X_OK) == 0;
}
