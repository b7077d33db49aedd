using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace HaAgent.Shared.Agents;

/// <summary>A logger that keeps the formatted messages for assertions.</summary>
internal sealed class CapturedLog : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<(LogLevel Level, string Text, Exception? Exception)> _lines = new();

    public Exception[] Exceptions => [.. _lines.Select(line => line.Exception).OfType<Exception>()];

    public string[] GetLines(LogLevel level) =>
        [.. _lines.Where(line => line.Level == level).Select(line => line.Text)];

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => _lines.Enqueue((logLevel, formatter(state, exception), exception));

    public void Dispose()
    {
        // There is nothing to release.
    }
}
