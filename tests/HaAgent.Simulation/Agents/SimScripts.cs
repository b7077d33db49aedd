using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Agents;

/// <summary>Controls the duration and the exit code of the operator's scripts in a cluster.</summary>
/// <param name="Takes">The duration of each script that the agent waits for, or null for a random duration.</param>
internal sealed record ScriptHabits(TimeSpan? Takes)
{
    public const string PrePromote = "pre_promote";

    /// <summary>If true, one script run in five exits with a nonzero code.</summary>
    public bool MayRefuse { get; set; }

    /// <summary>If true, the next <c>pre_promote</c> script exits with a nonzero code.</summary>
    public bool NextPromotionIsRefused { get; set; }

    /// <summary>Returns true if a failure was injected for this script, and clears the injected failure.</summary>
    public bool Refuses(string name)
    {
        var refuses = name == PrePromote && NextPromotionIsRefused;
        NextPromotionIsRefused &= !refuses;
        return refuses;
    }
}

/// <summary>
/// The operator's scripts. Callbacks complete immediately; the scripts that the agent waits for take time.
/// </summary>
/// <param name="agreed">Called when a <c>pre_promote</c> script exits with code 0.</param>
internal sealed class SimScripts(
    ScriptHabits habits,
    Chance chance,
    TimeProvider clock,
    Action<Callback> told,
    Action agreed
) : IOperatorScripts
{
    public void Tell(Callback news, ImmutableArray<string> command, TimeSpan limit) => told(news);

    public async Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan limit,
        CancellationToken calledOff
    )
    {
        var takes = habits.Takes ?? (chance.Happens(0.8) ? chance.Seconds(0, 2) : chance.Seconds(2, 40));
        var refuses = (habits.MayRefuse && chance.Happens(0.2)) || habits.Refuses(name);
        await Task.Delay(takes < limit ? takes : limit, clock, calledOff);
        if (refuses || takes >= limit)
        {
            return StepResult.Failed("exit code 1");
        }

        if (name == ScriptHabits.PrePromote)
        {
            agreed();
        }

        return StepResult.Ok(takes);
    }
}
