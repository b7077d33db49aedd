using HaAgent.Build.Common;

namespace HaAgent.Build.Processes;

/// <summary>Runs a program in a new network namespace, which has only a loopback interface.</summary>
internal static class PrivateNetwork
{
    // A test may create further namespaces. Their names are files in /run/netns, so that directory is private too. The
    // kernel then removes all namespaces and mounts when the last process exits, even if the test was killed.
    private const string Setup = """
        ip link set lo up && mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && exec "$@"
        """;

    public static Invocation Wrap(Invocation invocation) =>
        invocation with
        {
            Program = "unshare",
            Arguments = ["--net", "--mount", "sh", "-c", Setup, "sh", invocation.Program, .. invocation.Arguments],
        };

    /// <summary>Returns whether this user may create the namespaces. Usually only root may.</summary>
    public static async Task<bool> IsAllowedAsync(CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        try
        {
            await scope.RunQuietlyAsync(Wrap(new Invocation("true", [])), cancellation);
            return true;
        }
        catch (BuildException)
        {
            return false;
        }
    }
}
