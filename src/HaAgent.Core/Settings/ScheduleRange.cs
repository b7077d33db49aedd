namespace HaAgent.Core.Settings;

/// <summary>The times for which a switchover or a restart can be scheduled.</summary>
/// <remarks>The bounds are fixed, so that every member and every tool judges a stored request alike.</remarks>
public static class ScheduleRange
{
    /// <summary>The range, for messages.</summary>
    public const string Description = "a time from 1970 to 2199";

    private static readonly DateTimeOffset End = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static bool Contains(DateTimeOffset at) => at >= DateTimeOffset.UnixEpoch && at < End;
}
