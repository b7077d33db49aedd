using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>
/// Settings of the whole cluster that this version cannot honour: found by name, never ignored in silence.
/// </summary>
public static class UnsupportedSettings
{
    /// <param name="document">The dynamic configuration.</param>
    /// <param name="commands">The operator's programs, as far as they can be run.</param>
    public static ImmutableArray<UnsupportedSetting> In(JsonObject document, OperatorCommands commands)
    {
        ArgumentNullException.ThrowIfNull(commands);
        var found = ImmutableArray.CreateBuilder<UnsupportedSetting>();

        // The operator's own last word before a node becomes writable.
        if (commands.CannotAskBeforePromotion)
        {
            found.Add(
                new UnsupportedSetting(
                    "postgresql.pre_promote",
                    "(a command that cannot be run as it is written)",
                    EndangersCommits: true
                )
            );
        }

        return found.ToImmutable();
    }
}
