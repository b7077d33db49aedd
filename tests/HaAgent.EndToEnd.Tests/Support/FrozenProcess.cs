using System.Globalization;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>Keeps a process in a frozen cgroup (v1), in which it does not react to SIGCONT or SIGTERM.</summary>
internal sealed class FrozenProcess : IDisposable
{
    private const string RootDirectory = "/sys/fs/cgroup/freezer";

    private readonly string _directory;

    public FrozenProcess(int pid)
    {
        _directory = Directory.CreateDirectory(Path.Combine(RootDirectory, $"haagent-test-{pid}")).FullName;
        File.WriteAllText(Path.Combine(_directory, "cgroup.procs"), pid.ToString(CultureInfo.InvariantCulture));
        File.WriteAllText(Path.Combine(_directory, "freezer.state"), "FROZEN");
    }

    public static bool IsSupported => Environment.IsPrivilegedProcess && Directory.Exists(RootDirectory);

    public void Dispose()
    {
        // Moving a process to the root cgroup thaws it.
        foreach (var pid in File.ReadAllLines(Path.Combine(_directory, "cgroup.procs")))
        {
            File.WriteAllText(Path.Combine(RootDirectory, "cgroup.procs"), pid);
        }

        Directory.Delete(_directory);
    }
}
