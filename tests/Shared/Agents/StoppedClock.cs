namespace HaAgent.Shared.Agents;

/// <summary>A clock whose timestamp changes only in <see cref="Advance"/>. Its timers run in real time.</summary>
internal class StoppedClock : TimeProvider
{
    private long _timestamp = System.GetTimestamp();

    public override long GetTimestamp() => Interlocked.Read(ref _timestamp);

    public void Advance(TimeSpan time) =>
        Interlocked.Add(ref _timestamp, (long)(time.TotalSeconds * TimestampFrequency));
}
