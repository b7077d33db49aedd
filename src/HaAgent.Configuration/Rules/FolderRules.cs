using HaAgent.Configuration.Local;

namespace HaAgent.Configuration.Rules;

/// <summary>
/// The part of <c>--validate-config</c> that checks that the agent's directories are writable or can be created.
/// </summary>
internal static class FolderRules
{
    public static void Check(Validation v)
    {
        // The agent does not create its log directory.
        if (
            v.At("log.dir") is { } log
            && v.Text("log.dir") is { Length: > 0 } directory
            && Problem(directory) is { } missing
        )
        {
            v.Add("log.dir", log, missing);
        }

        CheckCreatable(v, "haagent.run_dir");
        CheckCreatable(v, "haagent.diverged_wal.dir");
    }

    private static void CheckCreatable(Validation v, string setting)
    {
        if (
            v.At(setting) is { } node
            && v.Text(setting) is { Length: > 0 } asked
            && !MayBeMade(asked)
            && Problem(asked) is { } problem
        )
        {
            v.Add(setting, node, problem);
        }
    }

    private static string? Problem(string directory)
    {
        if (File.Exists(directory))
        {
            return $"'{directory}' is not a directory.";
        }

        if (!Directory.Exists(directory))
        {
            return $"Directory '{directory}' does not exist. Create it with the agent's user as its owner.";
        }

        return UnixFile.MayCreateIn(directory)
            ? null
            : $"This user cannot write to '{directory}'. Make the agent's user its owner.";
    }

    /// <summary>Returns whether the directory does not exist and this user can create it.</summary>
    private static bool MayBeMade(string directory)
    {
        var parent = Path.GetFullPath(directory);
        while (!Path.Exists(parent))
        {
            parent = Path.GetDirectoryName(parent)!; // The loop ends at "/", which always exists.
        }

        return !Path.Exists(directory) && UnixFile.MayCreateIn(parent);
    }
}
