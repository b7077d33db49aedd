using HaAgent.Simulation.Kernel;
using Microsoft.Extensions.Logging;

namespace HaAgent.Simulation.Agents;

/// <summary>Sends the agent's log to the simulation log. Messages are formatted lazily.</summary>
internal sealed class SimLoggerFactory(SimLog log, string node) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new NodeLogger(log, node);

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("The simulation log is the only log provider.");

    public void Dispose() { }

    private sealed class NodeLogger(SimLog log, string node) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        // The busy-loop check counts repeated failures, which the agent logs at DEBUG.
        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Debug;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
            {
                log.WriteAgentEvent(node, eventId.Id, () =>
                    exception is null ? formatter(state, exception) : $"{formatter(state, exception)}: {exception}"
                );
            }
        }
    }
}
