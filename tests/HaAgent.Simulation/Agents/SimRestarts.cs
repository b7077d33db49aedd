using HaAgent.Model.Operations;
using HaAgent.Model.Server;

namespace HaAgent.Simulation.Agents;

/// <summary>Models a minor version that was installed while one postmaster was running.</summary>
internal sealed class SimRestarts(IServerProbe server, Func<int?> getOutdatedPid) : IServerRestarts
{
    public string? FallbackCause => null;

    public Task<string[]> FindExternalChangesAsync(CancellationToken cancellationToken) =>
        Task.FromResult<string[]>(
            server.Latest.Process is ServerProcess.Running { Pid: var pid } && pid == getOutdatedPid()
                ? ["version"]
                : []
        );

    public Task SaveFallbackAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
