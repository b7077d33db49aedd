using HaAgent.Configuration.Local;

namespace HaAgent.Configuration.Validation;

/// <summary>
/// The part of <c>--validate-config</c> that checks that the agent's directories are writable or can be created.
/// </summary>
internal static class DirectoryValidator
{
    public static void Check(ValidationContext validation)
    {
        // The log directory must already exist, because the agent does not create it.
        if (
            validation.Find("log.dir") is { } node
            && validation.CheckString("log.dir") is { Length: > 0 } directory
            && FindProblem(directory) is { } problem
        )
        {
            validation.Report("log.dir", node, problem);
        }

        CheckWritableOrCreatable(validation, "haagent.run_dir");
        CheckWritableOrCreatable(validation, "haagent.diverged_wal.dir");
    }

    private static void CheckWritableOrCreatable(ValidationContext validation, string setting)
    {
        if (
            validation.Find(setting) is { } node
            && validation.CheckString(setting) is { Length: > 0 } directory
            && !CanBeCreated(directory)
            && FindProblem(directory) is { } problem
        )
        {
            validation.Report(setting, node, problem);
        }
    }

    private static string? FindProblem(string directory)
    {
        if (File.Exists(directory))
        {
            return $"'{directory}' is not a directory.";
        }

        if (!Directory.Exists(directory))
        {
            return $"Directory '{directory}' does not exist. Create it with the agent's user as its owner.";
        }

        return FileAccessChecks.CanCreateIn(directory)
            ? null
            : $"This user cannot write to '{directory}'. Make the agent's user its owner.";
    }

    /// <summary>Returns whether the directory does not exist and this user can create it.</summary>
    private static bool CanBeCreated(string directory)
    {
        var parent = Path.GetFullPath(directory);
        while (!Path.Exists(parent))
        {
            parent = Path.GetDirectoryName(parent)!; // The loop ends, because "/" always exists.
        }

        return !Path.Exists(directory) && FileAccessChecks.CanCreateIn(parent);
    }
}
