using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;

namespace HaAgent.Runtime.Ports;

/// <summary>
/// Runs the operator's callbacks and scripts. A script that fails or hangs causes no exception and does not block the
/// calling thread.
/// </summary>
public interface IOperatorScripts
{
    /// <summary>
    /// Queues a callback and returns immediately. Callbacks run in the order in which they were queued.
    /// </summary>
    /// <param name="command">
    /// The executable and its arguments. If the command is empty, nothing runs, but the call still drops the queued
    /// callbacks that it supersedes.
    /// </param>
    /// <param name="timeout">How long the callback is allowed to run.</param>
    void EnqueueCallback(Callback callback, ImmutableArray<string> command, TimeSpan timeout);

    /// <summary>
    /// Runs a script to completion, but never concurrently with an earlier run of the same script. The script is killed
    /// after <paramref name="timeout"/>.
    /// </summary>
    /// <param name="name">The name of the setting that configures the script.</param>
    /// <returns>Success if the exit code was 0.</returns>
    /// <exception cref="OperationCanceledException">
    /// The token was canceled. The script is being killed and may not have exited yet.
    /// </exception>
    Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
