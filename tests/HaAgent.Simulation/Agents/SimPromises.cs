using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Agents;

/// <summary>The file with a host's promise not to lead. It outlives the agent, and the machine's boot.</summary>
internal sealed class SimPromises(SimHost host)
{
    /// <summary>On disk; null: none.</summary>
    public Promise? Saved { get; private set; }

    /// <summary>When it ends, by the run's clock; in the past without one.</summary>
    public TimeSpan HoldsFor =>
        Saved is { } promise ? host.ToRun(promise.Until - new Instant(host.Boottime)) : TimeSpan.MinValue / 2;

    /// <summary>As one agent works with it. What it was about to write when it was killed is not written.</summary>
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
