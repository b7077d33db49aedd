using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Agents;

/// <summary>The file that holds a node's failsafe promise. It survives agent restarts and reboots.</summary>
internal sealed class SimPromises(SimHost host)
{
    /// <summary>The promise on disk, or null if there is none.</summary>
    public Promise? Saved { get; private set; }

    /// <summary>The simulation time until the promise expires. Negative if there is no promise.</summary>
    public TimeSpan HoldsFor =>
        Saved is { } promise ? host.ToRun(promise.Until - new Instant(host.Boottime)) : TimeSpan.MinValue / 2;

    /// <summary>Opens the file for one agent. A save is lost if the agent is killed before it completes.</summary>
    public IPromiseFile Of(SimProcess agent, TimeProvider clock) => new Opened(this, agent, clock);

    private sealed class Opened(SimPromises file, SimProcess agent, TimeProvider clock) : IPromiseFile
    {
        private readonly Chance _chance = agent.Host.World.Stream(
            $"promises of {agent} {agent.Host.World.Time.Now.Ticks}"
        );

        public Promise? Read() => file.Saved;

        public async Task<bool> SaveAsync(Promise promise, CancellationToken stop)
        {
            await Task.Delay(_chance.Milliseconds(1, 40), clock, CancellationToken.None);
            file.Saved = promise.After(file.Saved);
            return true;
        }

        public Task ForgetAsync(Promise promise, CancellationToken stop)
        {
            file.Saved = file.Saved is { } saved && saved.Until > promise.Until ? saved : null;
            return Task.CompletedTask;
        }
    }
}
