namespace HaAgent.Model.Settings;

/// <summary>The range of times at which a switchover or a restart can be scheduled.</summary>
/// <remarks>
/// The bounds do not depend on the current time, so that all members and tools agree on whether a stored request is
/// valid.
/// </remarks>
public static class ScheduleRange
{
    /// <summary>The range, for messages.</summary>
    public const string Description = "a time from 1970 to 2199";

    private static readonly DateTimeOffset End = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static bool Contains(DateTimeOffset at) => at >= DateTimeOffset.UnixEpoch && at < End;
}
