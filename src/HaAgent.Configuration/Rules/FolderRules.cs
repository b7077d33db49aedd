using HaAgent.Configuration.Local;

namespace HaAgent.Configuration.Rules;

/// <summary>The part of <c>--validate-config</c> about the agent's own folders: they must be there, or the agent must be able to make them.</summary>
internal static class FolderRules
{
    public static void Check(Validation v)
    {
        // The agent never makes the folder of its log.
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

    private static string? Problem(string directory) =>
        File.Exists(directory) ? $"'{directory}' is not a directory."
        : !Directory.Exists(directory)
            ? $"Directory '{directory}' does not exist. Create it, and give it to the user that the agent runs as."
        : !UnixFile.MayCreateIn(directory)
            ? $"This user may not write to '{directory}'. Give it to the user that the agent runs as."
        : null;

    /// <summary>It is not there, and this user may create it.</summary>
    private static bool MayBeMade(string directory)
    {
        var parent = Path.GetFullPath(directory);
        while (!Path.Exists(parent))
        {
            parent = Path.GetDirectoryName(parent)!; // the root exists
        }

        return !Path.Exists(directory) && UnixFile.MayCreateIn(parent);
    }
}
