namespace HaAgent.Dcs.Etcd;

/// <summary>The timing that requests and freshness are derived from.</summary>
public sealed record EtcdTiming(TimeSpan Ttl, TimeSpan LoopWait, TimeSpan RetryTimeout)
{
    public static readonly EtcdTiming Default = new(
        TimeSpan.FromSeconds(30),
        TimeSpan.FromSeconds(10),
        TimeSpan.FromSeconds(10)
    );

    private static readonly TimeSpan LongestLoopWait = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The keys are read again when nobody has read them for this time. It is a second longer than the time between two renewals of a leader, so
    /// that its renewals are enough. If the leader's host and a member of etcd are lost together, the others notice the lost member before the
    /// leader's lease has ended, with the usual settings.
    /// </summary>
    public TimeSpan CheckEvery => (LoopWait < LongestLoopWait ? LoopWait : LongestLoopWait) + TimeSpan.FromSeconds(1);

    /// <summary>Time for one failed try of the shortest length, and for finding another endpoint.</summary>
    private static readonly TimeSpan RoomForOneFailure = TimeSpan.FromSeconds(1.5);

    /// <summary>
    /// How long the cached keys may be used after they were last known to be current. In this time a check becomes due, and may fail for a
    /// while.
    /// </summary>
    public TimeSpan FreshFor
    {
        get
        {
            var wanted = CheckEvery + (RetryTimeout > RoomForOneFailure ? RetryTimeout : RoomForOneFailure);
            return wanted < Ttl ? wanted : Ttl;
        }
    }
}
