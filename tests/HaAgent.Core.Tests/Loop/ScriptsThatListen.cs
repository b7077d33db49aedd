using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Loop;

/// <summary>Records the callbacks and scripts that the agent runs.</summary>
internal sealed class ScriptsThatListen : IOperatorScripts
{
    public List<string> Heard { get; } = [];

    public List<string> Run { get; } = [];

    public void Tell(Callback news, ImmutableArray<string> command, TimeSpan limit)
    {
        Heard.Add(news.ToString());
        Run.AddRange(command.IsEmpty ? [] : [string.Join('|', command)]);
    }

    /// <summary>Produces the result of a script that the caller awaits.</summary>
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
