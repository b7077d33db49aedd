using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Loop;

/// <summary>What the operator's scripts were told, in order, with the words that they were run with.</summary>
internal sealed class ScriptsThatListen : IOperatorScripts
{
    public List<string> Heard { get; } = [];

    public List<string> Run { get; } = [];

    public void Tell(Callback news, ImmutableArray<string> command, TimeSpan limit)
    {
        Heard.Add(news.ToString());
        Run.AddRange(command.IsEmpty ? [] : [string.Join('|', command)]);
    }

    /// <summary>What becomes of a script that the loop waits for.</summary>
    public Func<CancellationToken, Task<StepResult>> Answer { get; set; } =
        _ => Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    public Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan limit,
        CancellationToken calledOff
    )
    {
        Run.Add(name);
        return Answer(calledOff);
    }
}
