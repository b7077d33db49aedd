using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Agents;

/// <summary>Controls the duration and the exit code of the operator's scripts in a cluster.</summary>
/// <param name="Duration">The duration of each script that the agent waits for, or null for a random duration.</param>
internal sealed record SimScriptBehavior(TimeSpan? Duration)
{
    public const string PrePromote = "pre_promote";

    public TimeSpan? Duration { get; set; } = Duration;

    /// <summary>If true, one script run in five exits with a nonzero code.</summary>
    public bool CanFailRandomly { get; set; }

    /// <summary>If true, the next <c>pre_promote</c> script exits with a nonzero code.</summary>
    public bool FailNextPrePromote { get; set; }

    /// <summary>Returns true if a failure was injected for this script, and clears the injected failure.</summary>
    public bool TakeInjectedFailure(string name)
    {
        var fails = name == PrePromote && FailNextPrePromote;
        FailNextPrePromote &= !fails;
        return fails;
    }
}

/// <summary>
/// The operator's scripts. Callbacks complete immediately; the scripts that the agent waits for take time.
/// </summary>
/// <param name="onPrePromoteSucceeded">Called when a <c>pre_promote</c> script exits with code 0.</param>
internal sealed class SimScripts(
    SimScriptBehavior behavior,
    SimRandom random,
    TimeProvider clock,
    Action<Callback> onCallback,
    Action onPrePromoteSucceeded
) : IOperatorScripts
{
    public void EnqueueCallback(Callback callback, ImmutableArray<string> command, TimeSpan timeout) =>
        onCallback(callback);

    public async Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var duration = behavior.Duration ?? (random.NextBool(0.8) ? random.Seconds(0, 2) : random.Seconds(2, 40));
        var fails = (behavior.CanFailRandomly && random.NextBool(0.2)) || behavior.TakeInjectedFailure(name);
        await Task.Delay(duration < timeout ? duration : timeout, clock, cancellationToken);
        if (fails || duration >= timeout)
        {
            return StepResult.Failed("exit code 1");
        }

        if (name == SimScriptBehavior.PrePromote)
        {
            onPrePromoteSucceeded();
        }

        return StepResult.Ok(duration);
    }
}
