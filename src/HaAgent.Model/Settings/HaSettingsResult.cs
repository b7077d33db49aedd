using System.Collections.Immutable;

namespace HaAgent.Model.Settings;

/// <summary>The result of <see cref="HaSettingsReader.Read"/>.</summary>
public closed record HaSettingsResult
{
    /// <summary>The configuration is usable.</summary>
    /// <param name="Settings">The effective settings.</param>
    /// <param name="Notices">
    /// Log messages about adjusted or ignored values. The same document always yields the same messages.
    /// </param>
    public sealed record Accepted(HaSettings Settings, ImmutableArray<string> Notices) : HaSettingsResult;

    /// <summary>The configuration is unusable, and the previous settings stay in effect.</summary>
    /// <param name="Problem">A message that names the setting, its value and the remedy.</param>
    public sealed record Rejected(string Problem) : HaSettingsResult;
}
