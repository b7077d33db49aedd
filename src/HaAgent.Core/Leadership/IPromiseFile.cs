namespace HaAgent.Core.Leadership;

/// <summary>
/// Persists this node's failsafe promise (not to become leader for a time) across agent restarts and reboots.
/// </summary>
public interface IPromiseFile
{
    /// <summary>
    /// Reads the last promise. If the promise is unreadable or from an earlier boot, its duration restarts now.
    /// </summary>
    /// <returns>Null if no promise is saved.</returns>
    FailsafePromise? Read();

    /// <summary>Saves a promise durably, unless a saved promise ends later.</summary>
    /// <returns>False if the promise could not be written to disk.</returns>
    Task<bool> SaveAsync(FailsafePromise promise, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes a promise that has ended, so that it does not keep the node out of elections after a reboot. A later
    /// promise is kept.
    /// </summary>
    Task DeleteAsync(FailsafePromise promise, CancellationToken cancellationToken);
}
