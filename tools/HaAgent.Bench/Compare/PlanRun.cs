using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Bench.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.Bench.Compare;

/// <summary>The run of one plan against one agent, with its own network, DCS and clients.</summary>
/// <param name="directory">The directory that receives the logs and the timeline on disposal.</param>
internal sealed class PlanRun(MeasuredAgent agent, ComparePlan plan, string directory, CancellationToken cancellation)
    : IAsyncDisposable
{
    public static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(250);
    public static readonly TimeSpan SessionLifetime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan PrimaryTimeout = TimeSpan.FromSeconds(CompareCluster.TtlSeconds + 15);

    private readonly ConcurrentQueue<(long At, string Text)> _timeline = [];
    private readonly ConcurrentDictionary<int, string> _unapplied = [];
    private readonly HashSet<TestNode> _addressed = [];
    private long _startedAt = Stopwatch.GetTimestamp();
    private long _lastActionAt;
    private string[] _synchronousStandbys = [];

    // StartAsync sets these fields. Some remain null if it fails.
    private TestNetwork _network = null!;
    private TestCluster _cluster = null!;
    private StepInjector _injector = null!;
    private TestNode _firstPrimary = null!;
    private WriterClient _writer = null!;
    private WriterWitness _witness = null!;

    /// <summary>The time since the last attempt to apply or undo a step has ended.</summary>
    public TimeSpan SinceLastAction => Stopwatch.GetElapsedTime(_lastActionAt);

    /// <summary>Starts the cluster and the clients, and waits until rows are acknowledged.</summary>
    public async Task StartAsync()
    {
        _network = await TestNetwork.CreateAsync(agent.ClusterOptions.Names.Take(agent.ClusterOptions.Nodes));
        _cluster = await TestCluster.PrepareAsync(CompareCluster.BuildOptions(agent, plan, _network));
        _injector = new StepInjector(_cluster, _network, Log);
        _firstPrimary = await CompareCluster.StartAsync(_cluster, plan.Mode, cancellation);
        var targets = _cluster.Nodes.ToDictionary(node => node.Name, CompareCluster.GetClientTarget);
        _writer = WriterClient.StartOnEach([.. targets.Values], WriteInterval, SessionLifetime);
        _witness = WriterWitness.Start(
            targets.ToDictionary(target => target.Key, target => (Func<string>)(() => target.Value)),
            commitsLocally: true,
            WriteInterval
        );
        await _writer.WaitForCommitAsync(PrimaryTimeout);
    }

    /// <summary>Applies the steps in order, and waits until those with a duration have been undone.</summary>
    public async Task ApplyStepsAsync(long startedAt)
    {
        _startedAt = _lastActionAt = startedAt;
        var undoing = new List<Task>();
        try
        {
            foreach (var (index, step) in plan.Steps.Index())
            {
                await AttemptAsync(index + 1, "applied", async () =>
                {
                    var node = await WaitForTargetAsync(step);
                    Log($"step {index + 1}: {step}{(step.Target == PlanTarget.Cluster ? "" : $" on {node.Name}")}");
                    undoing.Add(UndoLaterAsync(index + 1, step, await ApplyAsync(step.Action, node)));
                });
            }
        }
        finally
        {
            await Task.WhenAll(undoing);
        }
    }

    public bool HasWrittenThroughout(TimeSpan period)
    {
        var now = Stopwatch.GetTimestamp();
        var from = now - (long)(period.TotalSeconds * Stopwatch.Frequency);
        return WriteAccounting.FindGaps(_writer.AcknowledgedRows, from, now).Count == 0;
    }

    /// <summary>Stops the clients, and evaluates what they have observed.</summary>
    public async Task<PlanMeasurement> MeasureAsync(long endedAt)
    {
        var isWritable = HasWrittenThroughout(SessionLifetime);
        await Task.WhenAll(_writer.StopAsync(), _witness.StopAsync());
        var gaps = WriteAccounting.FindGaps(_writer.AcknowledgedRows, _startedAt, endedAt);
        gaps.ForEach(gap => _timeline.Enqueue((gap.Start, $"no writes for {gap.Duration.TotalSeconds:0.0} s")));
        foreach (var writes in _witness.Writes.GroupBy(write => $"{write.Node} on timeline {write.Timeline}"))
        {
            _timeline.Enqueue((writes.First().AcknowledgedAt, $"first local commit of {writes.Key}"));
            _timeline.Enqueue((writes.Last().AcknowledgedAt, $"last local commit of {writes.Key}"));
        }

        Log($"agents: {string.Join(", ", _cluster.Nodes.Select(node => $"{node.Name} {node.ProcessStatus}"))}");
        return new PlanMeasurement(
            gaps.Sum(gap => gap.Duration.TotalSeconds),
            await CountLostRowsAsync(),
            WriteAccounting.MeasureTwoWriters(_witness.Writes, WriteInterval).TotalSeconds
        )
        {
            AcknowledgedRows = _writer.AcknowledgedRows.Count(row => row.AcknowledgedAt > _startedAt),
            EndsWithoutWrites = !isWritable,
            UnappliedSteps = new(_unapplied),
        };
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            SaveLogs();
        }
        finally
        {
            IAsyncDisposable?[] resources = [_writer, _witness, _cluster, _injector, _network];
            foreach (var resource in resources.OfType<IAsyncDisposable>())
            {
                await resource.DisposeAsync();
            }
        }
    }

    private void Log(string text) => _timeline.Enqueue((Stopwatch.GetTimestamp(), text));

    private async Task AttemptAsync(int number, string outcome, Func<Task> action)
    {
        try
        {
            await action();
            Log($"step {number} {outcome}");
        }
        catch (StepNotAppliedException e)
        {
            Log(_unapplied[number] = $"step {number} not {outcome}: {e.Message.ReplaceLineEndings(" ").Trim()}");
        }
    }

    private async Task<Func<Task>> ApplyAsync(PlanAction action, TestNode node)
    {
        try
        {
            return await _injector.ApplyAsync(action, node);
        }
        finally
        {
            // A request that has failed may also have changed the cluster.
            _lastActionAt = Stopwatch.GetTimestamp();
        }
    }

    private async Task UndoLaterAsync(int number, PlanStep step, Func<Task> undo)
    {
        if (step.DurationSeconds is { } seconds)
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds), cancellation);
            await AttemptAsync(number, "undone", undo);
            _lastActionAt = Stopwatch.GetTimestamp();
        }
    }

    private async Task<TestNode> WaitForTargetAsync(PlanStep step)
    {
        // A new primary gets the same time to settle in both clusters, however long its promotion took.
        if (step is { Target: PlanTarget.Primary, DelaySeconds: > 0 })
        {
            await WaitForPrimaryAsync();
        }

        await Task.Delay(TimeSpan.FromSeconds(step.DelaySeconds), cancellation);
        await RefreshSynchronousStandbysAsync();
        if (step.Target == PlanTarget.Cluster)
        {
            return _firstPrimary;
        }

        var node = step.Target switch
        {
            PlanTarget.Primary => await WaitForPrimaryAsync(),
            PlanTarget.Standby => _cluster
                .Nodes.Except([GetLatestPrimary()])
                .MinBy(standby => (_addressed.Contains(standby), !_synchronousStandbys.Contains(standby.Name)))!,
            _ => _firstPrimary,
        };
        _addressed.Add(node);
        return node;
    }

    private async Task RefreshSynchronousStandbysAsync()
    {
        if (!_cluster.Dcs.Members[0].IsRunning)
        {
            return;
        }

        await _cluster.Dcs.Members[0].WaitUntilHealthyAsync();
        if (await _cluster.ReadDcsKeyAsync("sync") is { } key)
        {
            _synchronousStandbys = ((string?)JsonNode.Parse(key.Value)?["sync_standby"] ?? "").Split(',');
        }
    }

    private async Task<TestNode> WaitForPrimaryAsync()
    {
        try
        {
            // The witness knows which member writes. The writer proves that the member also serves clients.
            var row = await _writer.WaitForCommitAsync(PrimaryTimeout).WaitAsync(cancellation);
            await Eventually.HoldsAsync("the witness writes", PrimaryTimeout, () =>
                _witness.Writes[^1].SentAt > row.SentAt
            );
            return GetLatestPrimary();
        }
        catch (TimeoutException)
        {
            throw new StepNotAppliedException($"no member accepted writes within {PrimaryTimeout.TotalSeconds} s");
        }
    }

    private TestNode GetLatestPrimary() => _cluster[WriteAccounting.FindLatestPrimary(_witness.Writes)];

    private async Task<int?> CountLostRowsAsync()
    {
        try
        {
            var primary = GetLatestPrimary();
            await using var connection = new NpgsqlConnection($"{CompareCluster.GetClientTarget(primary)};Timeout=5");
            await connection.OpenAsync();
            var rows = await _writer.CompareAsync(connection);
            Log($"{primary.Name}: {rows}");
            return rows.LostIds.Count;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            Log($"the rows could not be checked: {e.Message}");
            return null;
        }
    }

    private void SaveLogs()
    {
        var target = Directory.CreateDirectory(Path.Join(directory, agent.Label)).FullName;
        var lines = _timeline
            .OrderBy(entry => entry.At)
            .Select(entry =>
                $"{DateTime.Now - Stopwatch.GetElapsedTime(entry.At):HH:mm:ss.f} {Stopwatch.GetElapsedTime(_startedAt, entry.At).TotalSeconds, 6:0.0} s  {entry.Text}"
            );
        File.WriteAllLines(Path.Join(target, "timeline.txt"), [$"{plan}", .. lines]);
        foreach (var node in (_cluster?.Nodes ?? []).Where(node => File.Exists(node.LogFile)))
        {
            File.Copy(node.LogFile, Path.Join(target, $"{node.Name}.log"));
        }
    }
}
