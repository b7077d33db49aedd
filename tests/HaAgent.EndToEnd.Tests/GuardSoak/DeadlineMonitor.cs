using System.Collections.Frozen;
using HaAgent.Guard.Deadlines;
using HaAgent.Platform.Linux;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// Polls the deadline records of some nodes. In such a record, the agent sets the time at which the lease guard fires,
/// that is, stops PostgreSQL. The monitor counts how often each guard fires and measures how close each deadline comes.
/// </summary>
/// <remarks>
/// Polling misses no firing. A record stays in the fired state until the agent has seen that PostgreSQL is down and has
/// released the leader lock, which takes longer than the poll interval.
/// </remarks>
internal sealed class DeadlineMonitor : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    private readonly FrozenDictionary<TestNode, MonitoredRecord> _records;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;

    /// <summary>Starts polling.</summary>
    /// <param name="nodes">Nodes whose agents have been started, so that their deadline records exist.</param>
    public DeadlineMonitor(IEnumerable<TestNode> nodes)
    {
        _records = nodes.ToFrozenDictionary(
            node => node,
            node => new MonitoredRecord(DeadlineRecord.OpenForGuard(GetRecordPath(node)))
        );
        _thread = new Thread(PollUntilStopped) { IsBackground = true, Name = "firing-watch" };
        _thread.Start();
    }

    public DeadlineRecord GetRecord(TestNode node) => _records[node].Record;

    /// <summary>Returns how often the lease guard of a node has fired.</summary>
    public int CountFirings(TestNode node) => Volatile.Read(ref _records[node].FiringCount);

    /// <summary>Returns the shortest time until the deadline that any poll has seen.</summary>
    public TimeSpan GetMinTimeToDeadline(TestNode node) =>
        BoottimeNanoseconds.ToTimeSpan(Volatile.Read(ref _records[node].MinTimeToDeadline));

    /// <summary>
    /// Returns the guard deadline and the lease expiry that the node's agent set last. The deadline record must be
    /// armed.
    /// </summary>
    public ArmedLease GetArmedLease(TestNode node)
    {
        var record = GetRecord(node);
        var guardDeadline = record.Deadline
            ?? throw new InvalidOperationException(
                $"The deadline record of {node.Name} is not armed but {record.State}."
            );
        return new ArmedLease(guardDeadline, guardDeadline + record.Margin);
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
        foreach (var monitored in _records.Values)
        {
            monitored.Record.Dispose();
        }
    }

    private static string GetRecordPath(TestNode node) =>
        Path.Combine(node.Configuration.RunDirectory, $"deadline-{DataDirectoryKey.Compute(node.DataDirectory)}");

    private void PollUntilStopped()
    {
        while (!_stop.Wait(PollInterval))
        {
            foreach (var monitored in _records.Values)
            {
                monitored.Poll();
            }
        }
    }

    private sealed class MonitoredRecord(DeadlineRecord record)
    {
        private bool _hasFired;

        public int FiringCount;
        public long MinTimeToDeadline = long.MaxValue;

        public DeadlineRecord Record => record;

        public void Poll()
        {
            var hasFired = record.State == DeadlineState.Fired;
            FiringCount += hasFired && !_hasFired ? 1 : 0;
            _hasFired = hasFired;
            if (record.Deadline is { } deadline)
            {
                MinTimeToDeadline = Math.Min(MinTimeToDeadline, deadline - BoottimeNanoseconds.Now);
            }
        }
    }
}

/// <summary>The deadlines of a lease, in nanoseconds of CLOCK_BOOTTIME.</summary>
/// <param name="GuardDeadline">When the lease guard fires.</param>
/// <param name="Expiry">When the lease may expire, so that another node can acquire the leader lock.</param>
internal readonly record struct ArmedLease(long GuardDeadline, long Expiry);
