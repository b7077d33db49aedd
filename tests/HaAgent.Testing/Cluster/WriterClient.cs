using System.Globalization;
using Npgsql;

namespace HaAgent.Testing.Cluster;

/// <summary>A client that continuously inserts rows on whichever server accepts them.</summary>
/// <remarks>It records every acknowledged commit, so that a test can check afterwards that none was lost.</remarks>
public sealed class WriterClient : IAsyncDisposable
{
    private static readonly TimeProvider Clock = TimeProvider.System;

    private readonly IReadOnlyList<string> _targets;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly List<AcknowledgedRow> _rows = [];
    private readonly TimeSpan _pace;
    private Task _work = Task.CompletedTask;
    private string _lastFailure = "";
    private string _disturbance = "";

    private WriterClient(IReadOnlyList<string> targets, TimeSpan pace) => (_targets, _pace) = (targets, pace);

    public const string Table = "ledger";

    /// <summary>Starts writing. <see cref="Table"/> must exist.</summary>
    /// <param name="targets">Connection strings. After a failure the client moves to the next one, round-robin.</param>
    /// <param name="pace">The delay after each commit.</param>
    public static WriterClient Start(IReadOnlyList<string> targets, TimeSpan pace)
    {
        var writer = new WriterClient(targets, pace);
        writer._work = Task.Run(writer.WriteAsync);
        return writer;
    }

    /// <summary>The error message of the most recent failed attempt, or an empty string if none has failed.</summary>
    public string LastFailure
    {
        get
        {
            lock (_gate)
            {
                return _lastFailure;
            }
        }
    }

    /// <summary>
    /// The first failure after the first acknowledged commit, or an empty string if the client was never interrupted.
    /// </summary>
    public string Disturbance
    {
        get
        {
            lock (_gate)
            {
                return _disturbance;
            }
        }
    }

    public IReadOnlyList<AcknowledgedRow> Acknowledged
    {
        get
        {
            lock (_gate)
            {
                return [.. _rows];
            }
        }
    }

    /// <summary>Waits for the acknowledgement of a row that is sent after this call.</summary>
    public async Task<AcknowledgedRow> NextAcknowledgementAsync(TimeSpan within)
    {
        var now = Clock.GetTimestamp();
        return await Eventually.YieldsAsync($"a new row is acknowledged (last failure: {LastFailure})", within, () =>
        {
            lock (_gate)
            {
                return Task.FromResult(_rows.Count > 0 && _rows[^1].SentAt > now ? _rows[^1] : null);
            }
        });
    }

    /// <summary>Waits until <paramref name="count"/> more rows are acknowledged.</summary>
    public Task WaitForRowsAsync(int count, TimeSpan within)
    {
        var target = Acknowledged.Count + count;
        return Eventually.HoldsAsync($"{count} more rows are acknowledged", within, () => Acknowledged.Count >= target);
    }

    /// <summary>Returns the longest gap between two consecutive acknowledgements.</summary>
    /// <param name="since">
    /// A <see cref="TimeProvider.System"/> timestamp. Gaps that ended before it are ignored.
    /// </param>
    public Interruption LongestInterruption(long since = 0)
    {
        var longest = new Interruption(since, TimeSpan.Zero);
        AcknowledgedRow? before = null;
        foreach (var row in Acknowledged)
        {
            if (
                before is not null
                && row.At > since
                && Clock.GetElapsedTime(before.At, row.At) is var gap
                && gap > longest.Length
            )
            {
                longest = new Interruption(before.At, gap);
            }

            before = row;
        }

        return longest;
    }

    /// <summary>Stops writing and waits for the last attempt to finish.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _work;
    }

    /// <summary>Compares the acknowledged rows with the rows on a server. Call <see cref="StopAsync"/> first.</summary>
    public async Task<Ledger> CompareAsync(NpgsqlConnection server)
    {
        var present = new HashSet<long>();
        await using var command = new NpgsqlCommand($"SELECT id FROM {Table}", server);
        await using var reader = await command.ExecuteReaderAsync();
        while (await reader.ReadAsync())
        {
            present.Add(reader.GetInt64(0));
        }

        var acknowledged = Acknowledged;
        return new Ledger(
            acknowledged.Count,
            present.Count,
            [.. acknowledged.Where(r => !present.Contains(r.Id)).Select(r => r.Id)]
        );
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private async Task WriteAsync()
    {
        long id = 0;
        for (var target = 0; !_stop.IsCancellationRequested; target = (target + 1) % _targets.Count)
        {
            try
            {
                await using var connection = new NpgsqlConnection(_targets[target]);
                // Npgsql does not get the cancellation token: if a command is canceled while its connection breaks,
                // Npgsql throws from the cancellation itself. The timeouts in the connection string limit each call.
                await connection.OpenAsync();
                await using var insert = new NpgsqlCommand($"INSERT INTO {Table} (id) VALUES ($1)", connection);
                var parameter = new NpgsqlParameter<long>();
                insert.Parameters.Add(parameter);
                var warning = "";
                connection.Notice += (_, e) => warning = e.Notice.MessageText;
                while (!_stop.IsCancellationRequested)
                {
                    // Each attempt uses a new id, because a row whose response was lost may or may not be committed.
                    parameter.TypedValue = ++id;
                    warning = "";
                    var sentAt = Clock.GetTimestamp();
                    await insert.ExecuteNonQueryAsync();

                    // If the wait for a synchronous standby is canceled, the commit succeeds with a warning. Such a
                    // commit may not be replicated, so it does not count as acknowledged.
                    if (warning.Length > 0)
                    {
                        throw new IOException(warning);
                    }

                    Note(new AcknowledgedRow(id, sentAt, Clock.GetTimestamp()));
                    await Task.Delay(_pace, Clock, _stop.Token);
                }
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (e is NpgsqlException or TimeoutException or IOException)
            {
                await NoteFailureAsync(e);
            }
        }
    }

    private void Note(AcknowledgedRow row)
    {
        lock (_gate)
        {
            _rows.Add(row);
        }
    }

    /// <summary>
    /// Each attempt is a new login, which is expensive. The delay is therefore 1 % of the interruption so far, but at
    /// least 5 ms and at most 100 ms.
    /// </summary>
    private TimeSpan RetryDelay()
    {
        lock (_gate)
        {
            var interruption = _rows.Count > 0 ? Clock.GetElapsedTime(_rows[^1].At) : TimeSpan.Zero;
            return TimeSpan.FromMilliseconds(Math.Clamp(interruption.TotalMilliseconds / 100, 5, 100));
        }
    }

    private async Task NoteFailureAsync(Exception e)
    {
        lock (_gate)
        {
            _lastFailure = e.Message;
            if (_rows.Count > 0 && _disturbance.Length == 0)
            {
                _disturbance = $"after {_rows.Count} rows: {e.Message}";
            }
        }

        try
        {
            await Task.Delay(RetryDelay(), Clock, _stop.Token);
        }
        catch (OperationCanceledException)
        {
            // The client was stopped, which also ends the write loop.
        }
    }
}

/// <summary>
/// A row whose commit the server confirmed. The times are <see cref="TimeProvider.System"/> timestamps.
/// </summary>
public sealed record AcknowledgedRow(long Id, long SentAt, long At);

/// <summary>A period without an acknowledged commit.</summary>
/// <param name="Start">The timestamp of the last acknowledgement before the interruption.</param>
public sealed record Interruption(long Start, TimeSpan Length);

/// <summary>The result of comparing the acknowledged rows with the rows on a server.</summary>
/// <param name="Present">The number of rows on the server. It includes committed rows whose response was lost.</param>
/// <param name="Lost">The ids of the acknowledged rows that are missing on the server.</param>
public sealed record Ledger(int Acknowledged, int Present, IReadOnlyList<long> Lost)
{
    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Acknowledged} rows acknowledged, {Present} present, {Lost.Count} lost"
        );
}
