using System.Collections.Concurrent;
using System.Diagnostics;
using HaAgent.Simulation.Checkers;

namespace HaAgent.Simulation.Running;

/// <summary>The result of one history.</summary>
/// <param name="Hash">The hash of the log. It is always the same for the same seed and build.</param>
/// <param name="Events">The number of simulation events.</param>
/// <param name="Simulated">The simulated duration.</param>
internal sealed record Outcome(
    ulong Seed,
    ulong Hash,
    long Events,
    TimeSpan Simulated,
    IReadOnlyList<Violation> Violations
)
{
    /// <summary>Runs one history.</summary>
    public static (Outcome Outcome, History History) Of(ulong seed, Action<History>? prepare = null)
    {
        var history = new History(seed);
        prepare?.Invoke(history);
        try
        {
            history.Run();
        }
        // Report a bug in the simulator or the agent as a violation, together with its seed.
        catch (Exception broken)
        {
            history.Cluster.Violations.Add("code", broken.ToString());
        }

        var world = history.World;
        return (new(seed, world.Journal.Hash, world.Time.Happened, world.Time.Now, history.Violations), history);
    }
}

/// <summary>Runs many histories in parallel, each on a single thread, and aggregates their results.</summary>
internal sealed class Campaign
{
    private const int StackSizeBytes = 16 << 20;

    private readonly SortedDictionary<string, long> _coverage = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ulong, ulong> _hashes = [];
    private readonly SortedDictionary<ulong, DecisionTrace> _traces = [];
    private readonly ConcurrentQueue<Outcome> _failed = new();
    private long _next;
    private long _events;
    private long _done;
    private long _simulatedTicks;

    /// <summary>The coverage counters, summed over all histories.</summary>
    public IReadOnlyDictionary<string, long> Coverage => _coverage;

    /// <summary>The log hash of each history, by seed.</summary>
    public IReadOnlyDictionary<ulong, ulong> Hashes => _hashes;

    /// <summary>The decisions of each history, by seed.</summary>
    public IReadOnlyDictionary<ulong, DecisionTrace> Traces => _traces;

    public IReadOnlyCollection<Outcome> Failed => _failed;
    public long Done => _done;
    public long Events => _events;
    public TimeSpan Simulated => new(_simulatedTicks);
    public TimeSpan Took { get; private set; }

    /// <param name="stopAtFirst">If true, no new history starts after a failure.</param>
    /// <param name="laws">The ids of the invariants whose violation counts as a failure, or null for all.</param>
    public void Run(ulong from, long count, int threads, bool stopAtFirst, IReadOnlyCollection<string>? laws = null)
    {
        var watch = Stopwatch.StartNew();
        _next = -1;
        var workers = Enumerable
            .Range(0, threads)
            .Select(_ => new Thread(() => Work(from, count, stopAtFirst, laws), StackSizeBytes))
            .ToArray();
        foreach (var worker in workers)
        {
            worker.Start();
        }

        foreach (var worker in workers)
        {
            worker.Join();
        }

        Took = watch.Elapsed;
    }

    private void Work(ulong from, long count, bool stopAtFirst, IReadOnlyCollection<string>? laws)
    {
        while (Interlocked.Increment(ref _next) is var i && i < count && !(stopAtFirst && !_failed.IsEmpty))
        {
            var trace = new DecisionTrace();
            var (outcome, history) = Outcome.Of(from + (ulong)i, prepared =>
                prepared.Cluster.Turned += (node, status) => trace.Add(prepared.World.Time.Now, node.Name, status)
            );
            lock (_coverage)
            {
                foreach (var (what, times) in history.World.Coverage)
                {
                    _coverage[what] = _coverage.GetValueOrDefault(what) + times;
                }

                _hashes[outcome.Seed] = outcome.Hash;
                _traces[outcome.Seed] = trace;
                _done++;
                _events += outcome.Events;
                _simulatedTicks += outcome.Simulated.Ticks;
            }

            if (outcome.Violations.Any(violation => laws?.Contains(violation.Law) ?? true))
            {
                _failed.Enqueue(outcome);
            }
        }
    }
}
