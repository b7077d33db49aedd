using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Setup.Validation;

/// <summary>
/// The part of <c>--validate-config</c> that checks that the agent's directories are writable or can be created.
/// </summary>
internal static class DirectoryValidator
{
    public static void Check(ValidationContext validation, SettingEntry entry)
    {
        if (ValueParsers.GetText(entry.Value) is not { Length: > 0 } directory)
        {
            return;
        }

        var mustExist =
            entry.Setting.Has(SettingTraits.ExistingDirectory)
            || (entry.Setting.Has(SettingTraits.CreatedDirectory) && !CanBeCreated(directory));
        if (mustExist && FindProblem(directory) is { } problem)
        {
            validation.Report(entry.Path, directory, problem);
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
