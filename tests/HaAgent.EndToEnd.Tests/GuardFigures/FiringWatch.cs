using System.Collections.Frozen;
using HaAgent.Guard;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>
/// Polls the deadline records of some nodes, to count how often their lease guards fire and to see how close each
/// deadline comes.
/// </summary>
/// <remarks>
/// Polling misses no firing: a record stays in the fired state until the agent has seen that PostgreSQL is down and has
/// released the leader lock, which takes longer than the poll interval.
/// </remarks>
internal sealed class FiringWatch : IDisposable
{
    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(5);

    private readonly FrozenDictionary<AgentProcess, Watched> _words;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;

    /// <summary>Starts polling.</summary>
    /// <param name="nodes">Nodes whose agents have been started, so that their deadline records exist.</param>
    public FiringWatch(IEnumerable<AgentProcess> nodes)
    {
        _words = nodes.ToFrozenDictionary(node => node, node => new Watched(DeadlineWord.Watch(FileOf(node))));
        _thread = new Thread(Look) { IsBackground = true, Name = "firing-watch" };
        _thread.Start();
    }

    public DeadlineWord Word(AgentProcess node) => _words[node].Record;

    /// <summary>Returns how often the lease guard of a node has fired.</summary>
    public int Firings(AgentProcess node) => Volatile.Read(ref _words[node].FiringCount);

    /// <summary>Returns the shortest time until the deadline that any poll has seen.</summary>
    public TimeSpan LeastLeft(AgentProcess node) => Boottime.Span(Volatile.Read(ref _words[node].MinTimeToDeadline));

    /// <summary>Returns the lease that the agent armed last. The deadline record must be armed.</summary>
    public ArmedLease Lease(AgentProcess node)
    {
        var word = Word(node);
        var guardAt = word.Deadline
            ?? throw new InvalidOperationException(
                $"The deadline record of {node.Name} is not armed but {word.State}."
            );
        return new ArmedLease(guardAt, guardAt + word.Margin);
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
        foreach (var watched in _words.Values)
        {
            watched.Record.Dispose();
        }
    }

    private static string FileOf(AgentProcess node) =>
        Path.Combine(node.Configuration.RunFolder, $"deadline-{DataDirectoryKey.Of(node.DataDirectory)}");

    private void Look()
    {
        while (!_stop.Wait(BetweenLooks))
        {
            foreach (var watched in _words.Values)
            {
                watched.Poll();
            }
        }
    }

    private sealed class Watched(DeadlineWord word)
    {
        private bool _fired;

        public int FiringCount;
        public long MinTimeToDeadline = long.MaxValue;

        public DeadlineWord Record => word;

        public void Poll()
        {
            var fired = word.State == WordState.Fired;
            FiringCount += fired && !_fired ? 1 : 0;
            _fired = fired;
            if (word.Deadline is { } deadline)
            {
                MinTimeToDeadline = Math.Min(MinTimeToDeadline, deadline - Boottime.Now);
            }
        }
    }
}

/// <summary>The times of a lease, in nanoseconds of CLOCK_BOOTTIME.</summary>
/// <param name="GuardAt">When the lease guard fires.</param>
/// <param name="End">When the lease may expire, so that another node can acquire the leader lock.</param>
internal readonly record struct ArmedLease(long GuardAt, long End);
