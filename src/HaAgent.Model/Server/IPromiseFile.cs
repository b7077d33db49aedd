namespace HaAgent.Model.Server;

/// <summary>
/// Persists this node's failsafe promise across agent restarts and reboots. With that promise, the node agrees not to
/// become leader for a limited time, so that the leader can stay primary during a DCS outage.
/// </summary>
public interface IPromiseFile
{
    /// <summary>
    /// Reads the last promise. If the file is from an earlier boot, the elapsed time is unknown, so the promise's
    /// duration counts from now. An unreadable file counts as a promise of a fixed duration that starts now.
    /// </summary>
    /// <returns>The promise, or null if none is saved.</returns>
    FailsafePromise? Read();

    /// <summary>Saves a promise durably, unless a saved promise ends later.</summary>
    /// <returns>False if the promise could not be written to disk.</returns>
    Task<bool> SaveAsync(FailsafePromise promise, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes a promise that has ended, so that it does not keep the node out of elections after a reboot. If a later
    /// promise has been saved in the meantime, nothing is deleted.
    /// </summary>
    Task DeleteAsync(FailsafePromise promise, CancellationToken cancellationToken);
}
