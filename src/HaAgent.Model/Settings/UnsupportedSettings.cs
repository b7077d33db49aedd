using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Model.Settings;

/// <summary>
/// Finds the settings that this node cannot honor, so that they are reported and not silently ignored.
/// </summary>
public static class UnsupportedSettings
{
    /// <summary>Returns the unsupported settings.</summary>
    /// <param name="document">The dynamic configuration.</param>
    /// <param name="commands">The parsed operator commands.</param>
    public static ImmutableArray<UnsupportedSetting> Find(JsonObject document, OperatorCommands commands)
    {
        ArgumentNullException.ThrowIfNull(commands);
        var found = ImmutableArray.CreateBuilder<UnsupportedSetting>();

        // The pre_promote script can veto a promotion, so promoting without running the script would be unsafe.
        if (commands.IsPrePromoteInvalid)
        {
            found.Add(
                new UnsupportedSetting("postgresql.pre_promote", "(a malformed command)", EndangersCommits: true)
            );
        }

        return found.ToImmutable();
    }
}
