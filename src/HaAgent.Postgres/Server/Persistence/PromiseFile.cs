using System.Globalization;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Server.Persistence;

/// <summary>
/// Stores the failsafe promise: this node has promised a leader that it will not take over before a given time. The
/// promise is kept in a file next to the data directory, so that it still applies after the agent restarts.
/// </summary>
/// <remarks>
/// The first line holds the boot ID, the promise's expiry on the monotonic clock of that boot, the promise's
/// duration, and the leader's name. Times are in ticks of 100 ns. After a reboot the elapsed time is unknown, so the
/// full duration applies again. The second line names the cluster.
/// <para>
/// A file of a later version is left as it is. It counts as a promise after each start and stops automatic promotions,
/// so it keeps any new promise too.
/// </para>
/// </remarks>
/// <param name="cluster">
/// The namespace and scope, as in <c>/service/demo/</c>. A promise that was given in another cluster is ignored.
/// </param>
public sealed class PromiseFile(PostgresOptions options, string cluster, TimeProvider clock) : IPromiseFile
{
    /// <summary>
    /// If the file is unreadable or corrupt, a promise of this duration is assumed. It is longer than any usual
    /// <c>ttl</c>.
    /// </summary>
    private static readonly TimeSpan FallbackDuration = TimeSpan.FromMinutes(1);

    /// <summary>
    /// If a stored promise has more than this time remaining, the file is treated as corrupt. The limit is longer than
    /// any valid <c>ttl</c>, and within the range that timers accept.
    /// </summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromDays(7);

    private readonly SidecarFile _file = new(options, "promise");
    private readonly Lock _gate = new();
    private Instant _savedUntil;

    /// <summary>Returns the file if a later version has written it. Returns null if it cannot be read.</summary>
    public NewerRecord? FindNewerVersion()
    {
        try
        {
            return _file.FindNewerVersion();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public FailsafePromise? Read()
    {
        var now = Instant.Now(clock);
        try
        {
            if (_file.Read() is not { } content)
            {
                return null;
            }

            if (FormatVersion.Check(content, _file.Location) is not null)
            {
                return new FailsafePromise(NodeName.None, now, now + FallbackDuration);
            }

            var lines = content.Trim().Split('\n', 2);
            var parts = lines[0].Split(' ', 4);
            var until = new Instant(ParseTicks(parts[1]));
            var duration = TimeSpan.FromTicks(ParseTicks(parts[2]));
            if (lines[1] is ['/', .., '/'] owner && owner != cluster)
            {
                return null;
            }

            var end = parts[0] == ProcFs.ReadBootId() ? until : now + duration;
            return end <= now + MaxDuration && PrintableText.IsName(parts[3])
                ? new FailsafePromise(new NodeName(parts[3]), now, end)
                : new FailsafePromise(NodeName.None, now, now + FallbackDuration);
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
            return new FailsafePromise(NodeName.None, now, now + FallbackDuration);
        }
    }

    public Task<bool> SaveAsync(FailsafePromise promise, CancellationToken cancellationToken) =>
        Task.Run(() => Save(promise), cancellationToken);

    public Task DeleteAsync(FailsafePromise promise, CancellationToken cancellationToken) =>
        Task.Run(() => Delete(promise), cancellationToken);

    private bool Save(FailsafePromise promise)
    {
        lock (_gate)
        {
            if (promise.Until <= _savedUntil || FindNewerVersion() is not null)
            {
                return true;
            }

            try
            {
                _file.WriteEvenIfFull(
                    $"{ProcFs.ReadBootId()} {promise.Until.Ticks} {(promise.Until - promise.GivenAt).Ticks} {promise.To.Value}\n{cluster}\n"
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

    private void Delete(FailsafePromise promise)
    {
        lock (_gate)
        {
            if (promise.Until < _savedUntil || FindNewerVersion() is not null)
            {
                return;
            }

            try
            {
                _file.Remove();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // Leaving the file is harmless. At worst, this node waits one extra ttl after the next reboot before it
                // can become the leader.
            }
        }
    }

    private static long ParseTicks(string text) => long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);
}
