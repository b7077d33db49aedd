using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using Npgsql;

namespace HaAgent.Postgres.Sql;

/// <summary>Tracks the highest timeline that a replica has reported during the life of its postmaster.</summary>
/// <remarks>
/// A WAL receiver reports its timeline, but the control file is updated only at the next restartpoint, minutes later.
/// During an election the receiver is gone, and the control file alone could show an outdated timeline. The server is
/// then queried for its replay timeline, once per replay LSN. The timeline of WAL that was received but not yet
/// replayed is known only from earlier readings.
/// </remarks>
internal sealed class ReplicaTimeline(ReplayTimeline replay, LoginComplaint refusals, TimeProvider clock)
{
    /// <summary>The delay after a failed query. Each failure writes a line to the server's log.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(30);

    /// <summary>A login needs at least this time.</summary>
    private static readonly TimeSpan LeastTime = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private DateTimeOffset? _server;
    private Timeline _newest;
    private Lsn _askedAt;
    private Instant _notBefore = Instant.Zero;

    public SqlReading.Answered Remember(SqlReading.Answered reading)
    {
        lock (_gate)
        {
            if (_server != reading.PostmasterStartTime)
            {
                (_server, _newest, _askedAt) = (reading.PostmasterStartTime, reading.Timeline, Lsn.Unknown);
            }

            _newest = Timeline.Max(reading.Timeline, _newest);
            return reading.InRecovery ? reading with { Timeline = _newest } : reading;
        }
    }

    /// <summary>
    /// Returns the reading with the server's replay timeline, unless that is already known for the current replay LSN.
    /// </summary>
    /// <param name="reading">The result of <see cref="Remember"/> for a standby without a WAL receiver.</param>
    /// <param name="running">The PID file, which contains the server's address.</param>
    /// <param name="deadline">
    /// The deadline of the whole probe. The query may use half of the remaining time. If it fails, the reading is
    /// returned unchanged.
    /// </param>
    public async Task<SqlReading.Answered> CompleteAsync(
        SqlReading.Answered reading,
        PostmasterPidFile? running,
        Instant deadline,
        CancellationToken stop
    )
    {
        var within = (deadline - Instant.Now(clock)) / 2;
        if (within < LeastTime || !IsToAsk(reading))
        {
            return reading;
        }

        try
        {
            var replays = await replay.AskAsync(running, within, stop);
            refusals.LetIn();
            Asked(reading);
            return Remember(replays > reading.Timeline ? reading with { Timeline = replays } : reading);
        }
        catch (PostgresException e) when (!e.IsTransient)
        {
            refusals.Refused(e);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Keep the reading despite any error, because its LSN matters more than the timeline.
        }

        lock (_gate)
        {
            _notBefore = Instant.Now(clock) + Pause;
        }

        return reading;
    }

    private bool IsToAsk(SqlReading.Answered reading)
    {
        lock (_gate)
        {
            return reading.InRecovery
                && reading.Replayed.IsKnown
                && Instant.Now(clock) >= _notBefore
                && (_server != reading.PostmasterStartTime || _askedAt != reading.Replayed);
        }
    }

    private void Asked(SqlReading.Answered reading)
    {
        lock (_gate)
        {
            _askedAt = _server == reading.PostmasterStartTime ? reading.Replayed : _askedAt;
        }
    }
}
