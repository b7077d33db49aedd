namespace HaAgent.Core.Server;

/// <summary>What the running server was last told to be.</summary>
/// <param name="SettingsSerial">Counts changes of the effective configuration.</param>
/// <param name="Starting">It did not take connections yet, so what waits for a restart is not known.</param>
public sealed record AppliedConfiguration(
    int Pid,
    bool AsPrimary,
    Upstream? Follow,
    long SettingsSerial,
    bool Starting = false
)
{
    /// <summary>Something else was begun to be told since, and broken off.</summary>
    public bool IsDoubtful { get; init; }
}
