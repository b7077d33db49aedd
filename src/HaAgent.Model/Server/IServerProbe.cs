using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>Observes PostgreSQL without changing it.</summary>
/// <remarks>See <see cref="IPostgresServer"/> for errors, cancellation and deadlines.</remarks>
public interface IServerProbe
{
    /// <summary>The result of the most recent probe. Never blocks.</summary>
    PostgresReading Latest { get; }

    /// <summary>
    /// Raised on an arbitrary thread when anything but the timestamp of the reading changes, for example when the
    /// postmaster exits or the role changes.
    /// </summary>
    event Action? Changed;

    /// <summary>
    /// Starts a probe of the server unless a probe is already running. The result appears in <see cref="Latest"/>.
    /// </summary>
    void RequestProbe();

    /// <summary>
    /// Like <see cref="RequestProbe"/>, but only runs the status query or, if no server was running, checks whether one
    /// has been started.
    /// </summary>
    void RequestQuery();

    /// <summary>Reads the data directory and the server again, and returns the state of the directory.</summary>
    Task<DataDirectory> ReadDirectoryAsync();

    /// <summary>Returns a reading taken after this call began. Concurrent callers share one probe.</summary>
    /// <returns>
    /// The reading. Its SQL part is <see cref="SqlReading.Unknown"/> if the server does not respond before the
    /// deadline.
    /// </returns>
    Task<PostgresReading> ProbeAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Runs one round of the write probe: writes a temporary file to the disk and, if the server is running, opens a
    /// new connection. Generates no WAL.
    /// </summary>
    /// <remarks>
    /// A check that has not completed by the deadline keeps running, and the next call waits for the same check. Calls
    /// must not overlap.
    /// </remarks>
    Task<WriteProbeResult> ProbeWritesAsync(Instant deadline);

    /// <summary>
    /// Returns an opaque value that changes while the startup process works, and stays the same while that process is
    /// stopped, blocked, or waiting for one command. Reads only <c>/proc</c>.
    /// </summary>
    Task<long> SampleRecoveryActivityAsync();

    /// <summary>Asks another member's server, at its <c>conn_url</c>, whether it is in recovery.</summary>
    Task<RemoteServerState> QueryRemoteRoleAsync(string connUrl, TimeSpan timeout);
}
