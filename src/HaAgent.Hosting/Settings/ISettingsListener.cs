using System.Text.Json.Nodes;
using HaAgent.Hosting.Options;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Hosting.Settings;

/// <summary>Receives changed settings on behalf of the components that do not poll for them.</summary>
internal interface ISettingsListener
{
    /// <summary>
    /// Called when a reload starts. <see cref="OnReloadFinished"/> always follows, even if the reload fails.
    /// </summary>
    void OnReloadStarted();

    /// <summary>
    /// Passes new settings to the component that manages PostgreSQL. The caller holds the lock that protects the
    /// settings, so this method must not block.
    /// </summary>
    void ConfigurePostgres(PostgresOptions local, JsonObject dynamicConfig);

    /// <summary>
    /// Applies the reloaded options to the components that do not manage PostgreSQL, such as the log, the REST API and
    /// the DCS client.
    /// </summary>
    Task ApplyReloadedOptionsAsync(AgentOptions reloaded);

    /// <summary>The part of <see cref="ApplyReloadedOptionsAsync"/> for the components with credentials.</summary>
    Task ApplyCredentialsAsync(AgentOptions reloaded);

    void OnReloadFinished();
}
