using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Model.Settings;

/// <summary>The parts of the local configuration that the HA loop's decisions depend on.</summary>
/// <param name="Postgresql">The <c>postgresql</c> section.</param>
/// <param name="Tags">The <c>tags</c> section.</param>
/// <param name="HasBootstrap">Whether there is a <c>bootstrap</c> section.</param>
/// <param name="HaAgentSection">The <c>haagent</c> section.</param>
public sealed record LocalSettings(
    JsonObject? Postgresql,
    JsonObject? Tags,
    bool HasBootstrap,
    JsonObject? HaAgentSection = null
);

/// <summary>The result of <see cref="HaSettingsReader.Read"/>.</summary>
public abstract record HaSettingsResult
{
    private HaSettingsResult() { }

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
