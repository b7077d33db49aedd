using System.Text.Json.Nodes;
using HaAgent.Postgres;

namespace HaAgent;

/// <summary>Receives changed settings on behalf of the components that do not poll for them.</summary>
internal interface ISettingsUser
{
    /// <summary>
    /// Called when a reload starts. <see cref="ReloadEnds"/> always follows, even if the reload fails.
    /// </summary>
    void ReloadBegins();

    /// <summary>
    /// Passes new settings to PostgreSQL. Called while the settings are locked, so it must not block.
    /// </summary>
    void Configure(PostgresOptions local, JsonObject dynamicConfig);

    /// <summary>Applies a reload to the other components, such as the log, the REST API and the DCS client.</summary>
    Task TakeOverAsync(AgentOptions reloaded);

    void ReloadEnds();
}
