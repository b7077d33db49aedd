using System.Collections.Concurrent;
using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;

namespace HaAgent.Hosting.Scripts;

/// <summary>
/// Runs the scripts that the operator has configured. Callbacks are queued, and other scripts run when the HA loop
/// requests them.
/// </summary>
internal sealed class OperatorScripts(TimeProvider clock, ILogger logger) : IOperatorScripts
{
    private readonly CallbackQueue _callbacks = new(clock, logger);
    private readonly ConcurrentDictionary<string, ScriptRunner> _runnersByName = new(StringComparer.Ordinal);

    public bool HasUnfinishedCallbacks => _callbacks.IsBusy;

    public void EnqueueCallback(Callback callback, ImmutableArray<string> command, TimeSpan timeout) =>
        _callbacks.Enqueue(callback, command, timeout);

    public Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        _runnersByName
            .GetOrAdd(name, _ => new ScriptRunner(clock, logger))
            .RunAsync(name, command, timeout, cancellationToken);

    /// <summary>
    /// Completes when all pending callbacks except <c>on_reload</c> have run, or after <paramref name="timeout"/>.
    /// </summary>
    public Task DrainCallbacksAsync(TimeSpan timeout) => _callbacks.DrainAsync(timeout);
}
