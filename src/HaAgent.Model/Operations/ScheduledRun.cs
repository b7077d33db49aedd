namespace HaAgent.Model.Operations;

/// <summary>The latest start of one entry of the backup schedule.</summary>
public sealed record ScheduledRun(string Entry, string Expression, DateTimeOffset At)
{
    /// <summary>The entry of the backup after a gap in the WAL archive. Its expression is the missing file.</summary>
    public const string GapEntry = "archive_gap";
}
