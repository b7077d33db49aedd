using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Leases;

/// <summary>Applies every kind of load that could delay an agent, until this object is disposed.</summary>
/// <remarks>
/// PostgreSQL and the process that reads the agent's log are suspended, thread pool threads are blocked, all CPUs are
/// busy, and slow clients occupy the REST API.
/// </remarks>
internal sealed class AgentStress : IAsyncDisposable
{
    public const int BlockedThreads = 200;
    public const int SlowClients = 500;

    private readonly TestNode _node;
    private int[] _suspendedPids = [];
    private CpuLoad? _cpuLoad;
    private SlowHttpClients? _clients;

    private AgentStress(TestNode node) => _node = node;

    public static async Task<AgentStress> StartAsync(TestNode node, string logDirectory)
    {
        var stress = new AgentStress(node);
        try
        {
            await node.Blocker.BlockPoolThreadsAsync(BlockedThreads);
            await node.Blocker.BlockLogAsync();
            node.SuspendPostgres();

            // List the processes only now, because a backend can start or exit until it is suspended.
            stress._suspendedPids = [.. node.GetPostgresProcesses().Select(process => process.Pid)];
            stress._clients = await SlowHttpClients.ConnectAsync(
                node.Configuration.RestPort,
                idle: 0,
                slow: SlowClients
            );
            stress._cpuLoad = CpuLoad.Start(logDirectory);
            return stress;
        }
        catch
        {
            await stress.DisposeAsync();
            throw;
        }
    }

    /// <summary>Asserts that the load is still in effect.</summary>
    public void AssertActive()
    {
        var postgres = _node.GetPostgresProcesses();
        Assert.NotEmpty(_suspendedPids);
        Assert.Empty(_suspendedPids.Except(postgres.Select(process => process.Pid)));
        Assert.All(postgres, process => Assert.Equal('T', process.State));
        Assert.True(_node.Blocker.IsLogBlocked, "The log is not blocked.");
        Assert.Equal(BlockedThreads, _node.Blocker.BlockedThreads);
        Assert.InRange(Directory.GetDirectories($"/proc/{_node.Agent.Pid}/task").Length, BlockedThreads, int.MaxValue);
        Assert.NotNull(_cpuLoad);
        _cpuLoad.AssertActive();
    }

    public async ValueTask DisposeAsync()
    {
        if (_cpuLoad is not null)
        {
            await _cpuLoad.DisposeAsync();
        }

        if (_clients is not null)
        {
            await _clients.DisposeAsync();
        }

        ResumePostgres();
        _node.Blocker.Release();
    }

    private void ResumePostgres()
    {
        foreach (var process in _node.GetPostgresProcesses())
        {
            LinuxProcesses.Send(process.Pid, Signal.Continue);
        }
    }
}
