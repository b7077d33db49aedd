using System.Collections.Concurrent;
using System.Globalization;
using HaAgent.Configuration.Options;
using HaAgent.Logging;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;

namespace HaAgent.Tests.Given;

/// <summary>A log sink that records its lines, and that a test can block or make fail.</summary>
internal sealed class SinkWithAGate : ILogEventSink, IDisposable
{
    private readonly ManualResetEventSlim _gate = new(true);
    private readonly ManualResetEventSlim _stuck = new();
    private readonly ManualResetEventSlim _ended = new();
    private ITextFormatter? _format;

    public ConcurrentQueue<string> Lines { get; } = [];

    /// <summary>Selects the lines for which writing throws.</summary>
    public Predicate<string> Refuses { get; set; } = _ => false;

    /// <summary>Creates a log that writes to this sink.</summary>
    public AgentLog Log(LogOptions options, TimeProvider? clock = null) =>
        new(options, clock ?? TimeProvider.System, (_, format) => As(format));

    public SinkWithAGate As(ITextFormatter format)
    {
        _format = format;
        return this;
    }

    public void Close() => _gate.Reset();

    public void Open() => _gate.Set();

    public void WaitUntilStuck() =>
        Assert.True(_stuck.Wait(TimeSpan.FromSeconds(20)), "timed out waiting for the writer to reach the sink");

    /// <summary>Waits until the pipeline has written its last line and disposed this sink.</summary>
    public void WaitUntilEnded() =>
        Assert.True(_ended.Wait(TimeSpan.FromSeconds(20)), "timed out waiting for the log to close");

    public void Dispose() => _ended.Set();

    public void Emit(LogEvent logEvent)
    {
        if (!_gate.IsSet)
        {
            _stuck.Set();
            _gate.Wait(TestContext.Current.CancellationToken);
        }

        using var line = new StringWriter(CultureInfo.InvariantCulture);
        _format!.Format(logEvent, line); // Set when the log was created.
        var text = line.ToString().TrimEnd('\n');
        if (Refuses(text))
        {
            throw new IOException("refused");
        }

        Lines.Enqueue(text);
    }
}

internal sealed class FixedClock : TimeProvider
{
    public override DateTimeOffset GetUtcNow() => new(2026, 1, 31, 12, 0, 0, 42, TimeSpan.Zero);
}
