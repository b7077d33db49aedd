using HaAgent.Configuration.Local;
using HaAgent.Hosting.Options;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Threading;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.LostQuorum;

/// <summary>
/// Records in the run directory that the wait of <c>haagent.wait_for_peer_after_boot</c> has ended, so that a restart
/// of the agent does not begin it again.
/// </summary>
/// <remarks>The file contains the boot ID, because a boot does not empty every possible run directory.</remarks>
internal static class BootWaitMarker
{
    /// <summary>Returns whether this agent must wait. If so, writes the marker when the wait ends.</summary>
    public static bool BeginWait(AgentOptions options, StatusCache statuses, ILogger logger)
    {
        var key = DataDirectoryKey.Compute(options.Postgres.DataDirectory);
        var path = Path.Join(options.RunDirectory, $"boot-wait-{key}.ended");
        if (!MemberSchema.WaitForPeerAfterBoot.Read(options.Local.Root) || IsFromThisBoot(path))
        {
            return false;
        }

        statuses.Published += WriteIfEnded;
        return true;

        void WriteIfEnded(NodeStatus status)
        {
            if (status.View is { State.BootWait: null })
            {
                statuses.Published -= WriteIfEnded;
                _ = BlockingWork
                    .RunAsync(() => AtomicFile.Write(path, ProcFs.ReadBootId()))
                    .Observe("recording the end of the wait after a boot", logger);
            }
        }
    }

    private static bool IsFromThisBoot(string path)
    {
        try
        {
            return File.ReadAllText(path) == ProcFs.ReadBootId();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
