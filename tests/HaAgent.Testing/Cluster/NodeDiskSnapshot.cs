using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>A crash-consistent copy of a node's disk, like the snapshot of a virtual machine.</summary>
/// <remarks>
/// The snapshot contains the data directory and everything that the agent keeps next to it. The configuration file and
/// the agent's log are excluded, so a test can still read the whole log after a revert.
/// </remarks>
public sealed class NodeDiskSnapshot : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TestNode _node;
    private readonly TempDirectory _directory = TempDirectory.Create("disk");

    private NodeDiskSnapshot(TestNode node) => _node = node;

    /// <summary>The path of the copied data directory.</summary>
    public string DataDirectory => _directory.GetFilePath(Path.GetFileName(_node.DataDirectory));

    /// <summary>Copies the disk while the processes of the node are suspended.</summary>
    public static async Task<NodeDiskSnapshot> TakeAsync(TestNode node)
    {
        var snapshot = new NodeDiskSnapshot(node);
        try
        {
            await Eventually.HoldsAsync($"{node.Name} is suspended", Timeout, () => Suspend(node));
            await CopyAsync(GetDiskEntries(node), snapshot._directory.Path);
            return snapshot;
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
        finally
        {
            foreach (var process in LinuxProcesses.FindByWorkingDirectory(node.RootDirectory))
            {
                LinuxProcesses.Send(process.Pid, Signal.Continue);
            }
        }
    }

    /// <summary>Reverts the disk, and empties the run directory as a reboot would. The node must be down.</summary>
    public async Task RevertDiskAsync()
    {
        var runFiles = Directory.GetFileSystemEntries(_node.Configuration.RunDirectory);
        await RemoveAsync([.. GetDiskEntries(_node), .. runFiles]);
        await CopyAsync(Directory.GetFileSystemEntries(_directory.Path), _node.RootDirectory);
    }

    /// <summary>Reverts only the data directory. The node must be down.</summary>
    public async Task RevertDataDirectoryAsync()
    {
        await RemoveAsync([_node.DataDirectory]);
        await CopyAsync([DataDirectory], _node.RootDirectory);
    }

    public void Dispose() => _directory.Dispose();

    /// <summary>
    /// Sends SIGSTOP to the node's processes that are not suspended yet. Returns true if all were already suspended.
    /// </summary>
    private static bool Suspend(TestNode node)
    {
        var running = LinuxProcesses
            .FindByWorkingDirectory(node.RootDirectory)
            .Where(process => process.State != 'T')
            .ToList();
        running.ForEach(process => LinuxProcesses.Send(process.Pid, Signal.Stop));
        return running.Count == 0;
    }

    private static IEnumerable<string> GetDiskEntries(TestNode node) =>
        Directory
            .GetFileSystemEntries(node.RootDirectory)
            .Except([node.ConfigurationFile, node.LogFile, node.Configuration.RunDirectory]);

    private static async Task CopyAsync(IEnumerable<string> paths, string target) =>
        (await CommandRunner.RunAsync("cp", ["-a", .. paths, target], Timeout)).EnsureSuccess();

    private static async Task RemoveAsync(IEnumerable<string> paths) =>
        (await CommandRunner.RunAsync("rm", ["-r", .. paths], Timeout)).EnsureSuccess();
}
