using System.Collections.Concurrent;

namespace HaAgent.Testing.Cluster;

/// <summary>Compares doctor's answer "Applications can write" with a client that really writes.</summary>
/// <remarks>
/// An answer is wrong if the client has experienced the opposite from one check interval before the question until the
/// answer. "At risk" and "unknown" claim neither: an error in the log may be that of a stranger.
/// </remarks>
public sealed class AnswerWitness : IAsyncDisposable
{
    private static readonly TimeProvider Clock = TimeProvider.System;
    private static readonly long CheckInterval = 10 * Clock.TimestampFrequency;

    /// <summary>A client that has waited longer than this for a commit has been interrupted.</summary>
    private static readonly long MaxCommitGap = 2 * Clock.TimestampFrequency;

    private static readonly TimeSpan NextCommitDelay = TimeSpan.FromSeconds(1);

    private readonly PeriodicTimer _timer = new(TimeSpan.FromSeconds(4));
    private readonly ConcurrentQueue<(bool CouldWrite, DoctorResult Report)> _comparisons = [];
    private readonly Task _loop;

    /// <param name="writer">A client that has committed at least once.</param>
    public AnswerWitness(CtlProcessRunner ctl, WriterClient writer) => _loop = CompareAsync(ctl, writer);

    /// <summary>
    /// The number of answers that were compared, because the client's state did not change meanwhile.
    /// </summary>
    public int Count => _comparisons.Count;

    /// <summary>Waits for the next answer about a period in which the client could, or could not, write.</summary>
    public Task<DoctorResult> WaitForComparisonAsync(bool couldWrite, TimeSpan timeout)
    {
        var earlier = Count;
        return Eventually.FindAsync(
            $"the client {(couldWrite ? "writes" : "fails")} for a check interval",
            timeout,
            () =>
                Task.FromResult<DoctorResult?>(
                    _comparisons.Skip(earlier).FirstOrDefault(entry => entry.CouldWrite == couldWrite).Report
                )
        );
    }

    /// <summary>Stops asking, and returns the report of each wrong answer; empty if there was none.</summary>
    public async Task<string> StopAndDescribeDisagreementsAsync()
    {
        await DisposeAsync();
        return string.Concat(
            from entry in _comparisons
            let answer = entry.Report.GetAnswer("writes")
            where entry.CouldWrite ? answer == "no" : answer == "yes"
            select $"The answer \"{answer}\" was wrong:\n{entry.Report}\n\n"
        );
    }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _loop;
    }

    private async Task CompareAsync(CtlProcessRunner ctl, WriterClient writer)
    {
        while (await _timer.WaitForNextTickAsync())
        {
            var start = Clock.GetTimestamp() - CheckInterval;
            var report = DoctorResult.Parse(await ctl.RunAsync(["doctor", "-f", "json"]));
            var answeredAt = Clock.GetTimestamp();

            // Only a later commit shows that the client could still write at the time of the answer.
            await Task.Delay(NextCommitDelay, Clock);
            var commits = writer
                .AcknowledgedRows.Select(row => row.AcknowledgedAt)
                .Where(time => time > start)
                .ToList();
            var gaps = commits.Prepend(start).Zip(commits, (from, to) => to - from);
            var couldWrite = commits.Exists(time => time > answeredAt) && gaps.Max() < MaxCommitGap;
            if (couldWrite || commits.Count == 0)
            {
                _comparisons.Enqueue((couldWrite, report));
            }
        }
    }
}
