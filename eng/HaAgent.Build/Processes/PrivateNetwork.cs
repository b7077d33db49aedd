using HaAgent.Build.Common;

namespace HaAgent.Build.Processes;

/// <summary>Runs a program in a new network namespace, which has only a loopback interface.</summary>
/// <remarks>
/// The mounts are private too. The kernel removes everything when the last process exits, even if a test was killed.
/// </remarks>
internal static class PrivateNetwork
{
    private const string Setup = """
        ip link set lo up

        # A test may create further namespaces, whose names are files in this directory.
        mkdir -p /run/netns
        mount -t tmpfs tmpfs /run/netns

        # A killed PostgreSQL server leaves its files in /dev/shm, so use a private tmpfs that ends with the test.
        # The test directory can be below /dev/shm too. Open it first, and bind-mount it so that it stays visible.
        {
          mount -t tmpfs tmpfs /dev/shm
          mkdir -p "$HAAGENT_TEST_ROOT"
          mount --no-canonicalize --bind /proc/self/fd/3 "$HAAGENT_TEST_ROOT"
        } 3<"$HAAGENT_TEST_ROOT"

        # No name server is reachable. An unknown name must fail as unknown, not with a temporary error.
        sed 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf >"$HAAGENT_TEST_ROOT/nsswitch.conf"
        mount --bind "$HAAGENT_TEST_ROOT/nsswitch.conf" /etc/nsswitch.conf

        exec "$@"
        """;

    public static Invocation Wrap(Invocation invocation) =>
        invocation with
        {
            Program = "unshare",
            Arguments = ["--net", "--mount", "sh", "-ec", Setup, "sh", invocation.Program, .. invocation.Arguments],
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
