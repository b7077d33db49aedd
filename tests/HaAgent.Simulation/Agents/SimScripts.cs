using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Agents;

/// <summary>What scripts of a cluster's operator do.</summary>
/// <param name="Takes">How long one that is waited for takes; null: as it comes.</param>
internal sealed record ScriptHabits(TimeSpan? Takes)
{
    public const string PrePromote = "pre_promote";

    /// <summary>Some of them end with another exit code than 0.</summary>
    public bool MayRefuse { get; set; }

    /// <summary>The next <c>pre_promote</c> script that is asked ends with another exit code than 0.</summary>
    public bool NextPromotionIsRefused { get; set; }

    /// <summary>Asked once for each run of a script.</summary>
    public bool Refuses(string name)
    {
        var refuses = name == PrePromote && NextPromotionIsRefused;
        NextPromotionIsRefused &= !refuses;
        return refuses;
    }
}

/// <summary>The operator's scripts: they hear at once what they are told, and take their time where they are asked.</summary>
/// <param name="agreed">A <c>pre_promote</c> script has ended with exit code 0.</param>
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
