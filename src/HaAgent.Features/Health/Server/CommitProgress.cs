using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Features.Health.Server;

/// <summary>Decides whether the applications' own writes have stopped, as opposed to being idle.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class CommitProgress
{
    private const int MinFailedWrites = 5;

    /// <summary>The minimum time without a commit before waiting writes are reported as stopped.</summary>
    public static readonly TimeSpan MinStandstill = TimeSpan.FromSeconds(3);

    /// <summary>After this time without another failure, the client is assumed to have given up.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(20);

    private long? _counter;
    private Instant _advancedAt;
    private long _failuresBeforeCommit;

    /// <summary>Whether writes wait, but the last commit is too recent to call it a standstill.</summary>
    public bool IsUndecided { get; private set; }

    /// <summary>Records an observation, and returns the finding if writes have stopped; otherwise null.</summary>
    /// <param name="counter">The ID of the newest committed transaction; null if none has committed lately.</param>
    /// <param name="areBlocked">Whether data changes wait behind an old transaction.</param>
    public Finding? Observe(long? counter, bool areBlocked, FailedWrites? failures, Instant now)
    {
        if (counter is not null && counter != _counter)
        {
            _counter = counter;
            _advancedAt = now;
            _failuresBeforeCommit = failures?.Count ?? 0;
        }

        IsUndecided = areBlocked && now < _advancedAt + MinStandstill;
        if (areBlocked && !IsUndecided)
        {
            return FindingCatalog.WritesStopped.Critical(
                "writes wait, and none commits",
                $"the last commit was at least {Quantities.FormatSeconds((now - _advancedAt).TotalSeconds)} ago",
                "Remove the cause of the waits.",
                command: null
            );
        }

        if (
            failures is null
            || failures.Count < _failuresBeforeCommit + MinFailedWrites
            || now > failures.At + MaxPause
        )
        {
            return null;
        }

        // A client can forge the log, so it never proves that the applications cannot write.
        return FindingCatalog
            .WritesStopped.Warning(
                "writes keep failing, and none commits",
                $"log messages since the last commit: {failures.Count - _failuresBeforeCommit}",
                "Remove the cause that PostgreSQL's log names.",
                command: null
            )
            .WithDetail(failures.LastError);
    }
}
