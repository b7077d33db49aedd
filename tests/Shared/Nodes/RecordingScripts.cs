using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;

namespace HaAgent.Shared.Nodes;

/// <summary>Records the callbacks and scripts that the agent runs.</summary>
internal sealed class RecordingScripts : IOperatorScripts
{
    public List<string> Callbacks { get; } = [];

    public List<string> Commands { get; } = [];

    public void EnqueueCallback(Callback callback, ImmutableArray<string> command, TimeSpan timeout)
    {
        Callbacks.Add(callback.ToString());
        Commands.AddRange(command.IsEmpty ? [] : [string.Join('|', command)]);
    }

    /// <summary>Supplies the results of <see cref="RunAsync"/>.</summary>
    public Func<CancellationToken, Task<StepResult>> OnRun { get; set; } =
        _ => Task.FromResult(StepResult.Ok(TimeSpan.Zero));

    public Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        Commands.Add(name);
        return OnRun(cancellationToken);
    }
}
