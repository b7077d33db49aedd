using System.Collections.Concurrent;
using System.Diagnostics;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;

namespace HaAgent.Simulation.Running;

/// <summary>Runs many histories in parallel, each on a single thread, and aggregates their results.</summary>
internal sealed class HistoryBatch
{
    private const int StackSizeBytes = 16 << 20;

    private readonly SortedDictionary<string, long> _coverage = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ulong, ulong> _hashes = [];
    private readonly SortedDictionary<ulong, DecisionTrace> _traces = [];
    private readonly ConcurrentQueue<HistoryResult> _failed = new();
    private long _next;
    private long _events;
    private long _completedCount;
    private long _simulatedTicks;

    /// <summary>The coverage counters, summed over all histories.</summary>
    public IReadOnlyDictionary<string, long> Coverage => _coverage;

    /// <summary>The log hash of each history, by seed.</summary>
    public IReadOnlyDictionary<ulong, ulong> Hashes => _hashes;

    public IReadOnlyCollection<HistoryResult> Failed => _failed;
    public long CompletedCount => _completedCount;
    public long Events => _events;
    public TimeSpan Simulated => new(_simulatedTicks);
    public TimeSpan Elapsed { get; private set; }

    /// <summary>Writes one line for each seed, with the digest of its decisions.</summary>
    public void WriteTraces(string path) =>
        File.WriteAllLines(path, _traces.Select(trace => $"{trace.Key} {trace.Value}"));

    /// <summary>If set, seeds that draw another DCS are skipped and do not count.</summary>
    public SimBackend? Backend { get; init; }

    /// <summary>If true, seeds whose settings allow no early takeover are skipped and do not count.</summary>
    public bool RequiresEarlyTakeover { get; init; }

    /// <summary>If true, seeds whose history does not end with clean stops are skipped and do not count.</summary>
    public bool RequiresCleanStops { get; init; }

    /// <summary>Called before each history, on its thread. The returned action is called after that history.</summary>
    public Func<SimHistoryRun, Action?>? Observer { get; init; }

    /// <summary>Called as soon as a history has failed, on its thread.</summary>
    public Action<HistoryResult>? OnFailure { get; init; }

    /// <summary>Runs the histories for ascending seeds.</summary>
    /// <param name="stopAtFirst">If true, no new history starts after a failure.</param>
    /// <param name="invariants">The ids of the invariants whose violation counts as a failure, or null for all.</param>
    public void Run(
        ulong firstSeed,
        long count,
        int threads,
        bool stopAtFirst,
        IReadOnlyCollection<string>? invariants = null
    )
    {
        var stopwatch = Stopwatch.StartNew();
        _next = -1;
        var seeds = EnumerateSeeds(firstSeed, Backend)
            .Where(seed => !RequiresEarlyTakeover || ClusterPlan.FromSeed(seed).CanTakeOverEarly)
            .Where(seed => !RequiresCleanStops || FaultPlan.HasCleanStops(seed))
            .Take(checked((int)count))
            .ToArray();
        var workers = Enumerable
            .Range(0, threads)
            .Select(_ => new Thread(() => RunWorker(seeds, stopAtFirst, invariants), StackSizeBytes))
            .ToArray();
        foreach (var worker in workers)
        {
            worker.Start();
        }

        foreach (var worker in workers)
        {
            worker.Join();
        }

        Elapsed = stopwatch.Elapsed;
    }

    /// <summary>Returns the unbounded sequence of seeds that draw the backend, or of all seeds if it is null.</summary>
    public static IEnumerable<ulong> EnumerateSeeds(ulong firstSeed, SimBackend? backend) =>
        Enumerable
            .InfiniteSequence(firstSeed, step: 1UL)
            .Where(seed => backend is null || ClusterPlan.FromSeed(seed).Backend == backend);

    private void RunWorker(ulong[] seeds, bool stopAtFirst, IReadOnlyCollection<string>? invariants)
    {
        while (!stopAtFirst || _failed.IsEmpty)
        {
            var i = Interlocked.Increment(ref _next);
            if (i >= seeds.Length)
            {
                return;
            }

            var trace = new DecisionTrace();
            Action? onCompleted = null;
            var (result, history) = HistoryResult.Run(seeds[i], prepared =>
            {
                prepared.Cluster.IterationCompleted += (node, status) =>
                    trace.Add(prepared.World.Time.Now, node.Name, status);
                onCompleted = Observer?.Invoke(prepared);
            });
            onCompleted?.Invoke();
            lock (_coverage)
            {
                foreach (var (counter, occurrences) in history.World.Coverage)
                {
                    _coverage[counter] = _coverage.GetValueOrDefault(counter) + occurrences;
                }

                _hashes[result.Seed] = result.Hash;
                _traces[result.Seed] = trace;
                _completedCount++;
                _events += result.Events;
                _simulatedTicks += result.Simulated.Ticks;
            }

            if (result.Violations.Any(violation => invariants?.Contains(violation.Invariant) ?? true))
            {
                _failed.Enqueue(result);
                OnFailure?.Invoke(result);
            }
        }
    }
}
