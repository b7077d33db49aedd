using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Features.Health.Server;

/// <summary>Decides whether the applications' own writes have stopped, as opposed to being idle.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class CommitProgress
{
    private const int MinSteadyCommits = 3;

    /// <summary>The minimum time without a commit before writes are reported as stopped.</summary>
    public static readonly TimeSpan MinStandstill = TimeSpan.FromSeconds(3);

    /// <summary>An error counts as the cause only if it began within this time after the commits stopped.</summary>
    private static readonly TimeSpan MaxErrorDelay = TimeSpan.FromMinutes(1);

    /// <summary>
    /// These findings remain for some time after the last error, so they do not prove that clients are still failing.
    /// </summary>
    private static readonly FindingKind[] RepeatedErrors =
    [
        FindingCatalog.LoginsRefused,
        FindingCatalog.WritesRefused,
        FindingCatalog.QueriesFailing,
    ];

    private static readonly FindingKind[] OtherClientFaults =
    [
        FindingCatalog.DataCorrupt,
        FindingCatalog.PoolerErrors,
        FindingCatalog.LockQueue,
    ];

    private long? _counter;
    private bool _hasAdvanced;
    private Instant _advancedAt;

    /// <summary>The observations since <see cref="_steadyAt"/> that have seen both a commit and errors.</summary>
    private int _advancesDespiteErrors;

    /// <summary>
    /// When commits were last seen twice in a row, or several at once. A single one may be autovacuum's.
    /// </summary>
    private Instant? _steadyAt;

    /// <summary>When each current error was first seen, so that permanent errors do not hide a new one.</summary>
    private Dictionary<string, ErrorOnset> _errorsSince = [];

    /// <summary>
    /// Whether clients wait or fail, but the last commit or the first error is too recent to call it a standstill.
    /// </summary>
    public bool IsUndecided { get; private set; }

    /// <summary>Records an observation, and returns the finding if writes have stopped; otherwise null.</summary>
    /// <param name="counter">The ID of the newest committed transaction; null if none has committed lately.</param>
    /// <param name="writes">Whether data changes wait behind an old transaction, and whether they keep failing.</param>
    /// <param name="faults">The member's other current faults.</param>
    /// <param name="otherError">A message that keeps recurring in the log, or null.</param>
    /// <param name="errorCount">The number of errors that the server has logged so far.</param>
    public Finding? Observe(
        long? counter,
        (bool AreBlocked, bool AreFailing) writes,
        IEnumerable<Finding> faults,
        string? otherError,
        long errorCount,
        Instant now
    )
    {
        counter ??= _counter;
        if (counter != _counter)
        {
            // While clients fail, one burst proves little: failed statements use IDs too, and so does autovacuum.
            _advancesDespiteErrors = _errorsSince.Count == 0 ? 0 : _advancesDespiteErrors + 1;
            var commits = _errorsSince.Count == 0 ? counter - _counter : _advancesDespiteErrors;
            if (_hasAdvanced || commits >= MinSteadyCommits)
            {
                _steadyAt = now;
                _advancesDespiteErrors = 0;
            }

            _advancedAt = now;
        }

        _hasAdvanced = counter > _counter;
        _counter = counter;
        var causes = faults.ToLookup(fault => fault.Kind, string? (fault) => fault.Cause);
        var repeated = RepeatedErrors.SelectMany(kind => causes[kind]).Append(otherError).ToList();
        _errorsSince = repeated
            .Union(OtherClientFaults.SelectMany(kind => causes[kind]))
            .OfType<string>()
            .ToDictionary(
                error => error,
                error => _errorsSince.GetValueOrDefault(error, new(now, repeated.Contains(error) ? errorCount + 1 : 0))
            );

        var suspects = _errorsSince.Values.Where(BeganWhenCommitsEnded).ToList();
        var isSuspected = writes.AreBlocked || suspects.Exists(onset => errorCount >= onset.ConfirmingErrorCount);
        IsUndecided = isSuspected ? now < _advancedAt + MinStandstill : suspects.Exists(onset => onset.At == now);
        if (!isSuspected || IsUndecided)
        {
            return null;
        }

        var evidence = $"the last commit was at least {Quantities.FormatSeconds((now - _advancedAt).TotalSeconds)} ago";
        return Report(isProven: writes.AreBlocked || writes.AreFailing, evidence).WithDetail(otherError);
    }

    /// <remarks>Failed logins and queries may be those of a stranger, while the applications are idle.</remarks>
    private static Finding Report(bool isProven, string evidence) =>
        FindingCatalog.WritesStopped.Create(
            isProven ? Severity.Critical : Severity.Unknown,
            isProven
                ? "writes wait or fail, and none commits"
                : "no write has failed, but none has committed since some clients began to wait or fail",
            evidence,
            isProven
                ? "Remove the cause of the waits or errors."
                : "Check whether those clients are the applications. With haagent.client_authentication, the agent tries their login.",
            command: null
        );

    private bool BeganWhenCommitsEnded(ErrorOnset onset) =>
        _steadyAt <= onset.At && onset.At < _steadyAt + MaxErrorDelay;

    /// <param name="At">When the error was first seen.</param>
    /// <param name="ConfirmingErrorCount">The number of logged errors that proves that clients still fail.</param>
    private sealed record ErrorOnset(Instant At, long ConfirmingErrorCount);
}
