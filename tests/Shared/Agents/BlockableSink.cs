using System.Collections.Concurrent;
using System.Globalization;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Logging;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;

namespace HaAgent.Shared.Agents;

/// <summary>A log sink that records its lines. A test can make writes to the sink block or fail.</summary>
internal sealed class BlockableSink : ILogEventSink, IDisposable
{
    private readonly ManualResetEventSlim _unblocked = new(true);
    private readonly ManualResetEventSlim _writerBlocked = new();
    private readonly ManualResetEventSlim _disposed = new();
    private ITextFormatter? _format;

    public ConcurrentQueue<string> Lines { get; } = [];

    /// <summary>Selects the lines for which writing throws.</summary>
    public Predicate<string> ShouldFail { get; set; } = _ => false;

    /// <summary>Creates a log that writes to this sink.</summary>
    public AgentLog CreateLog(LogOptions options, TimeProvider? clock = null) =>
        new(options, clock ?? TimeProvider.System, (_, format) => WithFormat(format));

    public BlockableSink WithFormat(ITextFormatter format)
    {
        _format = format;
        return this;
    }

    public void Block() => _unblocked.Reset();

    public void Unblock() => _unblocked.Set();

    public void WaitUntilWriterBlocks() =>
        Assert.True(
            _writerBlocked.Wait(TimeSpan.FromSeconds(20)),
            "timed out waiting for the writer to reach the sink"
        );

    /// <summary>Waits until the pipeline has written its last line and disposed this sink.</summary>
    public void WaitUntilDisposed() =>
        Assert.True(_disposed.Wait(TimeSpan.FromSeconds(20)), "timed out waiting for the log to close");

    public void Dispose() => _disposed.Set();

    public void Emit(LogEvent logEvent)
    {
        if (!_unblocked.IsSet)
        {
            _writerBlocked.Set();
            _unblocked.Wait(TestContext.Current.CancellationToken);
        }

        using var line = new StringWriter(CultureInfo.InvariantCulture);
        _format!.Format(logEvent, line); // Set when the log was created.
        var text = line.ToString().TrimEnd('\n');
        if (ShouldFail(text))
        {
            throw new IOException("refused");
        }

        Lines.Enqueue(text);
    }
}
