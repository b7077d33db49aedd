namespace HaAgent.Simulation.Running;

/// <summary>A condition until which the simulation runs before a scripted phase of a history continues.</summary>
/// <param name="Requirement">What must happen within the timeout, or null if the timeout is no violation.</param>
internal sealed record PhaseWait(Func<bool> IsOver, TimeSpan Timeout, string? Requirement = null)
{
    public static PhaseWait For(TimeSpan duration) => new(() => false, duration);
}
