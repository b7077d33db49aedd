using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Agents;

/// <summary>
/// The file that holds the node record, in which the agent remembers its WAL position and the state of the DCS. The
/// file survives agent restarts, reboots and the loss of the data directory.
/// </summary>
internal sealed class SimRecordFile(SimServerFaults disk)
{
    private static readonly TimeSpan DiskPollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The record on disk, or null if there is no file.</summary>
    public NodeRecord? Saved { get; set; }

    /// <summary>Opens the file for one agent. If the agent is killed during a save, the save is lost.</summary>
    public INodeRecordFile Open(SimProcess agent, TimeProvider clock) => new OpenFile(this, disk, agent, clock);

    private sealed class OpenFile(SimRecordFile file, SimServerFaults disk, SimProcess agent, TimeProvider clock)
        : INodeRecordFile
    {
        private readonly SimRandom _random = agent.Host.World.CreateRandom(
            $"node record of {agent} {agent.Host.World.Time.Now.Ticks}"
        );

        public NodeRecord? Read() => file.Saved;

        public async Task<StepResult> SaveAsync(NodeRecord record, CancellationToken cancellationToken)
        {
            var startedAt = clock.GetTimestamp();
            await Task.Delay(_random.Milliseconds(1, 40), clock, CancellationToken.None);
            while (disk.IsDiskHung)
            {
                await Task.Delay(DiskPollInterval, clock, CancellationToken.None);
            }

            if (disk.IsDiskFull)
            {
                return StepResult.Failed("No space left on device", clock.GetElapsedTime(startedAt));
            }

            file.Saved = record with { Sync = record.Sync with { Version = DcsVersion.Absent } };
            return StepResult.Ok(clock.GetElapsedTime(startedAt));
        }
    }
}
