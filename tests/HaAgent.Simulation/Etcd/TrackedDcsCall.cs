namespace HaAgent.Simulation.Etcd;

/// <summary>Tracks one DCS call by an agent across all retries, and records whether the call changed a key.</summary>
internal sealed class TrackedDcsCall
{
    private static readonly AsyncLocal<TrackedDcsCall?> Ambient = new();

    /// <summary>The call that the current asynchronous flow belongs to, or null.</summary>
    public static TrackedDcsCall? Current => Ambient.Value;

    /// <summary>The revision at which a transaction of this call changed a key, or 0 if none did.</summary>
    public long Revision { get; private set; }

    /// <summary>Starts a call. It stays current until the calling asynchronous method returns.</summary>
    public static TrackedDcsCall Begin() => Ambient.Value = new();

    public void RecordCommit(long revision) => Revision = revision;
}
