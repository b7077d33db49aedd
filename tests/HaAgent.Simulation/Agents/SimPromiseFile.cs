using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Agents;

/// <summary>
/// The file that holds a node's failsafe promise: the promise not to take over from the leader for a time. The file
/// survives agent restarts and reboots.
/// </summary>
internal sealed class SimPromiseFile(SimHost host)
{
    /// <summary>The promise on disk, or null if there is none.</summary>
    public FailsafePromise? Saved { get; private set; }

    /// <summary>The simulation time until the promise expires. Negative if there is no promise.</summary>
    public TimeSpan RemainingTime =>
        Saved is { } promise
            ? host.ToSimulationTime(promise.Until - new Instant(host.Boottime))
            : TimeSpan.MinValue / 2;

    /// <summary>Opens the file for one agent. If the agent is killed during a save, the save is lost.</summary>
    public IPromiseFile Open(SimProcess agent, TimeProvider clock) => new OpenFile(this, agent, clock);

    private sealed class OpenFile(SimPromiseFile file, SimProcess agent, TimeProvider clock) : IPromiseFile
    {
        private readonly SimRandom _random = agent.Host.World.CreateRandom(
            $"promises of {agent} {agent.Host.World.Time.Now.Ticks}"
        );

        public FailsafePromise? Read() => file.Saved;

        public async Task<bool> SaveAsync(FailsafePromise promise, CancellationToken cancellationToken)
        {
            await Task.Delay(_random.Milliseconds(1, 40), clock, CancellationToken.None);
            file.Saved = promise.MergeWith(file.Saved);
            return true;
        }

        public Task DeleteAsync(FailsafePromise promise, CancellationToken cancellationToken)
        {
            file.Saved = file.Saved is { } saved && saved.Until > promise.Until ? saved : null;
            return Task.CompletedTask;
        }
    }
}
