using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>A crash-consistent copy of a node's disk, like the snapshot of a virtual machine.</summary>
/// <remarks>
/// The disk is the data directory and everything that the agent keeps next to it. The configuration file and the
/// agent's log are not part of it, so a test can still read the whole log after a revert.
/// </remarks>
public sealed class DiskSnapshot : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly AgentProcess _node;
    private readonly TempFolder _folder = TempFolder.Create("disk");

    private DiskSnapshot(AgentProcess node) => _node = node;

    /// <summary>The path of the copied data directory.</summary>
    public string DataDirectory => _folder.File(Path.GetFileName(_node.DataDirectory));

    /// <summary>Copies the disk. The processes of the node are suspended meanwhile.</summary>
    public static async Task<DiskSnapshot> TakeAsync(AgentProcess node)
    {
        var snapshot = new DiskSnapshot(node);
        try
        {
            await Eventually.HoldsAsync($"{node.Name} is suspended", Timeout, () => Suspend(node));
            await CopyAsync(DiskEntries(node), snapshot._folder.Path);
            return snapshot;
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
        finally
        {
            foreach (var process in LinuxProcesses.WorkingBelow(node.Folder))
            {
                LinuxProcesses.Send(process.Pid, Signal.Continue);
            }
        }
    }

    /// <summary>Reverts the disk and empties the run directory, as a reboot does. The node must be down.</summary>
    public async Task RevertDiskAsync()
    {
        var runFiles = Directory.GetFileSystemEntries(_node.Configuration.RunFolder);
        await RemoveAsync([.. DiskEntries(_node), .. runFiles]);
        await CopyAsync(Directory.GetFileSystemEntries(_folder.Path), _node.Folder);
    }

    /// <summary>Reverts only the data directory. The node must be down.</summary>
    public async Task RevertDataDirectoryAsync()
    {
        await RemoveAsync([_node.DataDirectory]);
        await CopyAsync([DataDirectory], _node.Folder);
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Sends SIGSTOP to the processes that still run. Returns true if there were none.</summary>
    private static bool Suspend(AgentProcess node)
    {
        var running = LinuxProcesses.WorkingBelow(node.Folder).Where(process => process.State != 'T').ToList();
        running.ForEach(process => LinuxProcesses.Send(process.Pid, Signal.Stop));
        return running.Count == 0;
    }

    private static IEnumerable<string> DiskEntries(AgentProcess node) =>
        Directory
            .GetFileSystemEntries(node.Folder)
            .Except([node.ConfigurationFile, node.LogFile, node.Configuration.RunFolder]);

    private static async Task CopyAsync(IEnumerable<string> paths, string target) =>
        (await Command.RunAsync("cp", ["-a", .. paths, target], Timeout)).OrThrow();

    private static async Task RemoveAsync(IEnumerable<string> paths) =>
        (await Command.RunAsync("rm", ["-r", .. paths], Timeout)).OrThrow();
}
