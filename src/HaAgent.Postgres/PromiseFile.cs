using System.Globalization;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Rejoin;

namespace HaAgent.Postgres;

/// <summary>
/// Stores the failsafe promise not to lead in a file next to the data directory, so that it also binds the next agent
/// that starts this server.
/// </summary>
/// <remarks>
/// The file has one line: the boot ID, the promise's expiry on that boot's clock, its duration (both in ticks of 100
/// ns), and the leader's name. After a reboot the elapsed time is unknown, so the full duration applies again.
/// </remarks>
public sealed class PromiseFile(PostgresOptions options, TimeProvider clock) : IPromiseFile
{
    /// <summary>The duration assumed if the file cannot be read. It is longer than any usual <c>ttl</c>.</summary>
    private static readonly TimeSpan Unreadable = TimeSpan.FromMinutes(1);

    /// <summary>Longer than any valid <c>ttl</c>, and short enough for a timer.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromDays(7);

    private readonly NeighbourFile _file = new(options, "promise");
    private readonly Lock _gate = new();
    private Instant _savedUntil;

    public Promise? Read()
    {
        var now = Instant.Now(clock);
        try
        {
            if (_file.Read() is not { } line)
            {
                return null;
            }

            var parts = line.Trim().Split(' ', 4);
            var (until, length) = (new Instant(Number(parts[1])), TimeSpan.FromTicks(Number(parts[2])));
            var end = parts[0] == BootId() ? until : now + length;
            return end <= now + Longest && PrintableText.IsName(parts[3])
                ? new Promise(new NodeName(parts[3]), now, end)
                : new Promise(NodeName.Nobody, now, now + Unreadable);
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or FormatException
                        or OverflowException
                        or IndexOutOfRangeException
            )
        {
            return new Promise(NodeName.Nobody, now, now + Unreadable);
        }
    }

    public Task<bool> SaveAsync(Promise promise, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(promise);
        return Task.Run(() => Save(promise), stop);
    }

    public Task ForgetAsync(Promise promise, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(promise);
        return Task.Run(() => Forget(promise), stop);
    }

    private bool Save(Promise promise)
    {
        lock (_gate)
        {
            if (promise.Until <= _savedUntil)
            {
                return true;
            }

            try
            {
                _file.Write(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{BootId()} {promise.Until.Ticks} {(promise.Until - promise.GivenAt).Ticks} {promise.To.Value}\n"
                    )
                );
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return false;
            }

            _savedUntil = promise.Until;
            return true;
        }
    }

    private void Forget(Promise promise)
    {
        lock (_gate)
        {
            if (promise.Until < _savedUntil)
            {
                return;
            }

            try
            {
                _file.Remove();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The remaining file is harmless. At worst it delays this node by one ttl after the next reboot.
            }
        }
    }

    private static long Number(string text) => long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);

    private static string BootId() => File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();
}
