using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>A client that continuously writes to one server and records when each write was acknowledged.</summary>
/// <remarks>
/// It runs on a dedicated thread, so that a busy thread pool cannot delay its timestamps. A timestamp is taken after
/// the acknowledgement arrives, so a slow client can only make the last write appear later than it was.
/// </remarks>
internal sealed class Acknowledgements : IDisposable
{
    public const string CreateTable = "CREATE TABLE acknowledged (at timestamptz NOT NULL DEFAULT clock_timestamp())";

    private const string Write =
        "INSERT INTO acknowledged DEFAULT VALUES RETURNING ('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8))::bit(32)::int";

    private readonly AgentProcess _node;
    private readonly string _target;
    private readonly bool _anew;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Lock _gate = new();
    private readonly List<WitnessedWrite> _writes = [];
    private readonly Thread _thread;
    private volatile bool _dense;

    /// <summary>Starts writing.</summary>
    /// <param name="anew">Whether to open a new connection for each write instead of keeping one open.</param>
    public Acknowledgements(AgentProcess node, bool anew)
    {
        (_node, _anew) = (node, anew);
        _target = Target(node, anew);
        _thread = new Thread(Work) { IsBackground = true, Name = $"acknowledgements-{node.Name}" };
        _thread.Start();
    }

    public AgentProcess Node => _node;

    /// <summary>
    /// Whether to write at a high rate. Set it only around the deadline, because it loads the machine.
    /// </summary>
    public bool Dense
    {
        set => _dense = value;
    }

    private TimeSpan Pace =>
        (_dense, _anew) switch
        {
            (true, false) => TimeSpan.FromMilliseconds(3),
            (true, true) => TimeSpan.FromMilliseconds(20), // each write forks a backend
            (false, false) => TimeSpan.FromMilliseconds(50),
            (false, true) => TimeSpan.FromMilliseconds(500),
        };

    /// <summary>
    /// Returns the writes that were sent at or after <paramref name="instant"/>, in nanoseconds of CLOCK_BOOTTIME.
    /// </summary>
    public IReadOnlyList<WitnessedWrite> Since(long instant)
    {
        lock (_gate)
        {
            return [.. _writes.AsEnumerable().Reverse().TakeWhile(write => write.SentAt >= instant).Reverse()];
        }
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
    }

    private static string Target(AgentProcess node, bool anew)
    {
        var target = new NpgsqlConnectionStringBuilder(node.ConnectionString)
        {
            // Keep the writes that a replica rejects out of the server log.
            Options = "-c log_min_messages=panic -c log_min_error_statement=panic",
        };
        if (anew)
        {
            target.Host = node.Configuration.RunFolder; // the Unix socket needs no SCRAM authentication
        }

        return target.ConnectionString;
    }

    private void Work()
    {
        while (!_stop.IsSet)
        {
            try
            {
                using var connection = new NpgsqlConnection(_target);
                connection.Open();
                using var insert = new NpgsqlCommand(Write, connection);
                do
                {
                    WriteOnce(insert);
                    _stop.Wait(Pace);
                } while (!_anew && !_stop.IsSet);
            }
            catch (Exception e) when (e is NpgsqlException or TimeoutException or IOException)
            {
                _stop.Wait(Pace); // the server is down, stopping or starting
            }
        }
    }

    private void WriteOnce(NpgsqlCommand insert)
    {
        var sentAt = Boottime.Now;
        try
        {
            var timeline = (int)insert.ExecuteScalar()!;
            var write = new WitnessedWrite(_node.Name, timeline, sentAt, Boottime.Now);
            lock (_gate)
            {
                _writes.Add(write);
            }
        }
        catch (PostgresException e)
            when (e.SqlState is PostgresErrorCodes.ReadOnlySqlTransaction or PostgresErrorCodes.UndefinedTable)
        {
            // The node is a replica, as one of the two should be.
        }
    }
}
