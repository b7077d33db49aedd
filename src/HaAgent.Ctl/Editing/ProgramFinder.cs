namespace HaAgent.Ctl.Editing;

/// <summary>Looks up an executable in <c>PATH</c>, as a shell would.</summary>
internal static class ProgramFinder
{
    /// <summary>Returns the path of the executable, or null if it is not found.</summary>
    public static string? Find(string? program, Func<string, string?> variable)
    {
        if (string.IsNullOrEmpty(program))
        {
            return null;
        }

        var places = program.Contains(Path.DirectorySeparatorChar, StringComparison.Ordinal)
            ? [program]
            : (variable("PATH") ?? "")
                .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
                .Select(folder => Path.Combine(folder, program));
        return places.FirstOrDefault(IsExecutable);
    }

    private static bool IsExecutable(string path)
    {
        const UnixFileMode Execute = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        return File.Exists(path) && (OperatingSystem.IsWindows() || (File.GetUnixFileMode(path) & Execute) != 0);
    }
}
