using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Tests.Support;

/// <summary>A logger that keeps the text of every message. Thread-safe.</summary>
internal sealed class MessageCollector : ILogger
{
    private readonly ConcurrentQueue<string> _messages = new();

    public IReadOnlyList<string> Messages => [.. _messages];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => _messages.Enqueue(formatter(state, exception));
}
