using System.Text.Json.Nodes;
using HaAgent.Core.State.Lease;
using HaAgent.Guard.Deadlines;
using HaAgent.Guard.Processes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Runtime.Ports;

namespace HaAgent.Hosting.Guarding;

/// <summary>
/// The HA loop's interface to the lease guard, a separate process that stops PostgreSQL if the agent does not renew its
/// lease in time. Writes the deadline to the deadline record, a file that both processes share, and reports whether a
/// guard process is monitoring that record.
/// </summary>
/// <remarks>
/// Use <see cref="ILeaseGuard"/> only on the loop thread. Its members share the buffer of one scanner of processes, and
/// two simultaneous scans may never end. Other threads find the latest reading in the published status.
/// </remarks>
internal sealed class LeaseGuard : ILeaseGuard, IDisposable
{
    private const int NanosecondsPerTick = 100;

    /// <summary>The minimum time that the guard gets to stop PostgreSQL after the deadline.</summary>
    internal static readonly TimeSpan MinMargin = TimeSpan.FromMilliseconds(500);

    private readonly DeadlineRecord _deadlineRecord;
    private readonly ServerProcesses _serverProcesses;
    private readonly GuardSupervisor? _supervisor;
    private readonly bool _firedBeforeStartup;

    private LeaseGuard(
        DeadlineRecord deadlineRecord,
        string dataDirectory,
        GuardSupervisor? supervisor,
        Watchdog watchdog
    )
    {
        _deadlineRecord = deadlineRecord;
        _supervisor = supervisor;
        Watchdog = watchdog;
        _firedBeforeStartup = deadlineRecord.State == DeadlineState.Fired;
        _serverProcesses = new ServerProcesses(DataDirectoryKey.Resolve(dataDirectory));
        InheritedDeadline = deadlineRecord.InheritedDeadline is { } nanoseconds ? ToInstant(nanoseconds) : null;
        PredecessorLeases = [deadlineRecord.Leases.Leader, deadlineRecord.Leases.Member];
    }

    public event Action? Changed
    {
        add
        {
            Watchdog.Changed += value;
            if (_supervisor is not null)
            {
                _supervisor.Changed += value;
            }
        }
        remove
        {
            Watchdog.Changed -= value;
            if (_supervisor is not null)
            {
                _supervisor.Changed -= value;
            }
        }
    }

    public Instant? InheritedDeadline { get; }

    /// <summary>
    /// The <see cref="LeaseId.Fingerprint"/> of the leader lease and of the member lease that a previous agent of this
    /// data directory last recorded. A value is 0 if none was recorded since the host booted.
    /// </summary>
    public IReadOnlyCollection<long> PredecessorLeases { get; }

    /// <summary>Resets the host if neither the agent nor the guard process can stop PostgreSQL in time.</summary>
    public Watchdog Watchdog { get; }

    /// <summary>When the agent started, if a guard is wanted but there is no file for it; otherwise null.</summary>
    private Instant? UnavailableSince { get; init; }

    public GuardReading Latest
    {
        get
        {
            var hasFired = _deadlineRecord.State == DeadlineState.Fired;
            return new GuardReading(
                hasFired,
                IsServerGone: hasFired && _serverProcesses.IsEmpty(),
                _supervisor?.MissingSince ?? UnavailableSince
            )
            {
                IsOff = _supervisor is null && UnavailableSince is null,
                FiredBeforeStartup = _firedBeforeStartup,
                IsWatchdogActive = Watchdog.IsActive,
                WatchdogProblem = Watchdog.Problem,
            };
        }
    }

    /// <summary>
    /// Takes over the deadline record of the previous agent of this data directory. Unless <c>haagent.guard</c> is off,
    /// also starts supervising a guard process.
    /// </summary>
    /// <param name="ttl">Returns for how long the DCS guarantees a lease with the current <c>ttl</c>.</param>
    /// <exception cref="ConfigurationException">The run directory is not writable.</exception>
    public static LeaseGuard Open(
        JsonObject configuration,
        string runDirectory,
        Func<TimeSpan> ttl,
        TimeProvider clock,
        ILogger log
    )
    {
        var dataDirectory = PostgresSchema.DataDirectory.Read(configuration);
        var sharedRecord = OpenDeadlineRecord(runDirectory, dataDirectory);
        var deadlineRecord = sharedRecord ?? DeadlineRecord.CreateInMemory();
        var watchdog = new Watchdog(
            WatchdogOptions.Read(configuration),
            deviceMayBeRunning: deadlineRecord.State != DeadlineState.Disarmed,
            ttl,
            clock,
            log
        );
        watchdog.Start();
        if (!FencingSchema.IsGuardEnabled.Read(configuration))
        {
            return new LeaseGuard(deadlineRecord, dataDirectory, supervisor: null, watchdog);
        }

        if (sharedRecord is null)
        {
            GuardLog.StartFailed(log, $"the run directory {runDirectory} is full");
            return new LeaseGuard(deadlineRecord, dataDirectory, supervisor: null, watchdog)
            {
                UnavailableSince = Instant.Now(clock),
            };
        }

        var supervisor = new GuardSupervisor(deadlineRecord, new GuardLauncher(log), clock, log);
        var guard = new LeaseGuard(deadlineRecord, dataDirectory, supervisor, watchdog);

        // The previous agent has exited. If its server has stopped too, the inherited deadline need not be enforced, so
        // clear it. Reset and TryDisarm both keep the deadline while a server process exists.
        guard.Reset();
        guard.TryDisarm(requireNoServerProcesses: true);
        supervisor.Start();
        return guard;
    }

    public static Instant ToInstant(long nanoseconds) => new(nanoseconds / NanosecondsPerTick);

    public bool TryArm(Instant deadline, Instant leaseEnd, LeaseId leaseId)
    {
        var margin = leaseEnd - deadline;
        var isArmed = _deadlineRecord.TryArm(
            Math.Max(1, deadline.Ticks * NanosecondsPerTick),
            (margin > MinMargin ? margin : MinMargin).Ticks * NanosecondsPerTick,
            leaseId.Fingerprint
        );
        if (isArmed && !leaseId.IsNone)
        {
            _supervisor?.MarkRecordAuthoritative();
        }

        return isArmed && Watchdog.TryArm(leaseEnd);
    }

    public bool TryDisarm(bool requireNoServerProcesses)
    {
        if (_deadlineRecord.State != DeadlineState.Disarmed && requireNoServerProcesses && !_serverProcesses.IsEmpty())
        {
            return false;
        }

        // Callers disarm only if no local server can accept writes, or if the cluster is paused. In both cases it is
        // safe to release the watchdog, even if the guard has fired.
        Watchdog.Release();
        var isDisarmed = _deadlineRecord.State == DeadlineState.Disarmed || _deadlineRecord.TryDisarm();
        if (isDisarmed && !requireNoServerProcesses)
        {
            _supervisor?.MarkRecordAuthoritative();
        }

        return isDisarmed;
    }

    /// <inheritdoc cref="DeadlineRecord.RecordMemberLease"/>
    public void RecordMemberLease(LeaseId leaseId) => _deadlineRecord.RecordMemberLease(leaseId.Fingerprint);

    public void Reset()
    {
        if (_serverProcesses.IsEmpty())
        {
            _deadlineRecord.Reset();
            Watchdog.Release();
        }
    }

    /// <summary>Opens or creates the deadline record of a data directory.</summary>
    /// <returns>Null if there is no room for a new record.</returns>
    /// <exception cref="ConfigurationException">The run directory is not writable.</exception>
    internal static DeadlineRecord? OpenDeadlineRecord(string runDirectory, string dataDirectory)
    {
        try
        {
            return DeadlineRecord.Open(runDirectory, dataDirectory);
        }
        catch (IOException e) when (e.HResult == Libc.ENOSPC)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                "haagent.run_dir",
                runDirectory,
                $"the lease guard's deadline cannot be written there ({e.Message.TrimEnd('.')}). Make sure that the user running haagent owns this directory and its files, or choose another directory."
            );
        }
    }

    public void Dispose()
    {
        _supervisor?.Dispose();
        Watchdog.Dispose();
        _serverProcesses.Dispose();
        _deadlineRecord.Dispose();
    }
}
