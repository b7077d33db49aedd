using HaAgent.Model.Server;

namespace HaAgent.Core.State.Server;

/// <summary>The PostgreSQL configuration that was last applied to the running server.</summary>
/// <param name="Follow">The server that a standby streams from; null for none.</param>
/// <param name="SettingsVersion">A counter that increases with each change of the effective settings.</param>
/// <param name="WasWithoutSql">
/// Whether the server could not be queried, for example because it was starting up. It is then unknown which
/// parameters require a restart.
/// </param>
public sealed record AppliedConfiguration(
    int Pid,
    bool AsPrimary,
    Upstream? Follow,
    long SettingsVersion,
    bool WasWithoutSql = false
)
{
    /// <summary>
    /// Whether the configuration files may differ from this record, for example because a later attempt to change them
    /// failed.
    /// </summary>
    public bool MayBeStale { get; init; }
}
