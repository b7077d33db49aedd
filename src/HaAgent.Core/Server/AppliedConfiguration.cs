namespace HaAgent.Core.Server;

/// <summary>The configuration that was last applied to the running server.</summary>
/// <param name="SettingsSerial">A counter that increases with each change of the effective settings.</param>
/// <param name="WasStarting">
/// Whether the server did not accept connections yet, so that the parameters pending a restart are unknown.
/// </param>
public sealed record AppliedConfiguration(
    int Pid,
    bool AsPrimary,
    Upstream? Follow,
    long SettingsSerial,
    bool WasStarting = false
)
{
    /// <summary>
    /// Whether a later attempt to apply a configuration was started and did not succeed, so that the files may differ.
    /// </summary>
    public bool MayBeStale { get; init; }
}
