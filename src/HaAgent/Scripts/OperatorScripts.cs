using System.Collections.Concurrent;
using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Scripts;

/// <summary>
/// Runs the scripts that the operator has configured. Callbacks are queued, and other scripts run when the HA loop
/// requests them.
/// </summary>
internal sealed class OperatorScripts(TimeProvider clock, ILogger logger) : IOperatorScripts
{
    private readonly CallbackQueue _callbacks = new(clock, logger);
    private readonly ConcurrentDictionary<string, Script> _scripts = new(StringComparer.Ordinal);

    public void Tell(Callback news, ImmutableArray<string> command, TimeSpan limit) =>
        _callbacks.Tell(news, command, limit);

    public Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan limit,
        CancellationToken calledOff
    ) => _scripts.GetOrAdd(name, _ => new Script(clock, logger)).RunAsync(name, command, limit, calledOff);

    /// <summary>Completes when all pending callbacks have run, or after <paramref name="patience"/>.</summary>
    public Task EndAsync(TimeSpan patience) => _callbacks.EndAsync(patience);
}
