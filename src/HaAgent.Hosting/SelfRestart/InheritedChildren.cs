using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.SelfRestart;

/// <summary>
/// Reaps the children that this process had before an <see cref="InPlaceRestart"/>, such as the previous lease guard.
/// The runtime reaps only the children that it has started, so these would remain as zombies.
/// </summary>
internal static class InheritedChildren
{
    /// <summary>Call this method before any process is started.</summary>
    public static void ReapInBackground()
    {
        foreach (var pid in ProcFs.ListChildren(Environment.ProcessId))
        {
            new Thread(() => Reap(pid)) { IsBackground = true, Name = "haagent-reaper" }.Start();
        }
    }

    private static unsafe void Reap(int pid) => _ = Libc.waitpid(pid, status: null, options: 0);
}
