namespace HaAgent.Ctl.Editing;

/// <summary>Looks up an executable in <c>PATH</c>, as a shell would.</summary>
internal static class ExecutableLocator
{
    /// <summary>Returns the path of the executable, or null if it is not found.</summary>
    public static string? Find(string? name, Func<string, string?> getVariable)
    {
        if (string.IsNullOrEmpty(name))
        {
            return null;
        }

        var candidates = name.Contains(Path.DirectorySeparatorChar, StringComparison.Ordinal)
            ? [name]
            : (getVariable("PATH") ?? "")
                .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
                .Select(directory => Path.Combine(directory, name));
        return candidates.FirstOrDefault(IsExecutable);
    }

    private static bool IsExecutable(string path)
    {
        const UnixFileMode Execute = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        return File.Exists(path) && (OperatingSystem.IsWindows() || (File.GetUnixFileMode(path) & Execute) != 0);
    }
}
