using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;

namespace HaAgent.Postgres.Server.Processes;

/// <summary>Starts a command in a new session, detached from the agent, with its output redirected to a file.</summary>
/// <remarks>
/// A .NET process cannot fork, because only async-signal-safe code may run between fork and exec. Instead,
/// <c>posix_spawn</c> starts util-linux's <c>setsid --fork --wait</c>, whose child creates a session and executes the
/// command. As soon as the agent has a pidfd for the child, the agent kills setsid. The child is then reparented to
/// init and survives the agent.
/// <para>
/// The agent needs that pidfd because fencing must be able to signal a postmaster long before the postmaster writes its
/// PID file. <c>--wait</c> keeps setsid running, so the agent can find the child and verify that the child's PID has
/// not been reused.
/// </para>
/// <para>
/// <see cref="System.Diagnostics.Process"/> is unsuitable. The postmaster would remain a child of the agent, and its
/// children would inherit ignored signals. In contrast, this class resets all signal dispositions and the signal mask.
/// </para>
/// </remarks>
internal static unsafe class DetachedProcess
{
    private const int AttributesBytes = 1024; // glibc: 336 bytes; musl: 336
    private const int FileActionsBytes = 512; // glibc: 80 bytes; musl: 80
    private const int SignalSetBytes = 128;

    /// <summary>Starts the command.</summary>
    /// <returns>
    /// The process, or null if it exited before a pidfd could be opened. The output file then contains the reason.
    /// </returns>
    /// <exception cref="IOException">setsid could not be started.</exception>
    public static TrackedProcess? Start(
        string setsidPath,
        IReadOnlyList<string> commandLine,
        IReadOnlyDictionary<string, string> environment,
        string outputFile,
        KernelEvents events
    )
    {
        var variables = CleanEnvironment.Build(environment, CleanEnvironment.IsWithheld);
        string?[] argv = ["setsid", "--fork", "--wait", .. commandLine, null];
        string?[] envp = [.. variables.Select(variable => $"{variable.Key}={variable.Value}"), null];
        var setsidPid = Spawn(setsidPath, argv, envp, outputFile);
        while (!TryReap(setsidPid))
        {
            foreach (var pid in FindChildren(setsidPid))
            {
                if (TrackedProcess.TryOpen(pid, events) is not { } process)
                {
                    continue;
                }

                if (FindChildren(setsidPid).Contains(pid))
                {
                    KillAndReap(setsidPid);
                    return process;
                }

                process.Dispose();
            }

            Thread.Sleep(1); // setsid has not forked yet.
        }

        return null;
    }

    /// <summary>The kernel's list is optional, but it also has a child that <c>hidepid</c> hides from a scan.</summary>
    private static List<int> FindChildren(int setsidPid) =>
        ProcFs.ListChildren(setsidPid) is [_, ..] children ? children : ProcScan.FindChildren(setsidPid);

    private static bool TryReap(int setsidPid) => Libc.waitpid(setsidPid, status: null, Libc.WNOHANG) != 0;

    private static void KillAndReap(int setsidPid)
    {
        // The PID cannot have been reused, because setsid has not been reaped yet.
        _ = Libc.kill(setsidPid, Libc.SIGKILL);
        _ = Libc.waitpid(setsidPid, status: null, options: 0);
    }

    private static int Spawn(string setsidPath, string?[] argv, string?[] envp, string outputFile)
    {
        const int AppendFlags = Libc.O_WRONLY | Libc.O_CREAT | Libc.O_APPEND;
        var attributes = stackalloc byte[AttributesBytes];
        var actions = stackalloc byte[FileActionsBytes];
        var signals = stackalloc byte[SignalSetBytes];
        ThrowIfFailed(Libc.posix_spawnattr_init(attributes));
        ThrowIfFailed(Libc.posix_spawn_file_actions_init(actions));
        try
        {
            _ = Libc.sigfillset(signals);
            ThrowIfFailed(Libc.posix_spawnattr_setsigdefault(attributes, signals));
            _ = Libc.sigemptyset(signals);
            ThrowIfFailed(Libc.posix_spawnattr_setsigmask(attributes, signals));
            ThrowIfFailed(
                Libc.posix_spawnattr_setflags(attributes, Libc.POSIX_SPAWN_SETSIGDEF | Libc.POSIX_SPAWN_SETSIGMASK)
            );
            ThrowIfFailed(Libc.posix_spawn_file_actions_addopen(actions, 0, "/dev/null", Libc.O_RDONLY, 0));
            ThrowIfFailed(
                Libc.posix_spawn_file_actions_addopen(actions, 1, outputFile, AppendFlags, Libc.S_IRUSR | Libc.S_IWUSR)
            );
            ThrowIfFailed(Libc.posix_spawn_file_actions_adddup2(actions, 1, 2));
            int pid;
            ThrowIfFailed(
                Libc.posix_spawn(&pid, setsidPath, actions, attributes, argv, envp),
                $"starting {setsidPath} with output to {outputFile}"
            );
            return pid;
        }
        finally
        {
            _ = Libc.posix_spawn_file_actions_destroy(actions);
            _ = Libc.posix_spawnattr_destroy(attributes);
        }
    }

    private static void ThrowIfFailed(int error, [CallerArgumentExpression(nameof(error))] string operation = "")
    {
        if (error != 0)
        {
            throw new IOException($"{operation} failed: {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }
}
