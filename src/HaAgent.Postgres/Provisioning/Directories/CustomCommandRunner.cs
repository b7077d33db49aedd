using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>Runs an operator's command that may leave background processes running.</summary>
/// <remarks>
/// The output goes to a file, not to a pipe. A background process that inherits the output therefore does not delay the
/// result, and can still write after the agent has exited.
/// </remarks>
internal sealed class CustomCommandRunner(ServerClient context)
{
    /// <summary>
    /// A shell finds and executes the command. Searching for the executable can hang on a dead mount, and such a hang
    /// inside the agent's process would block the start of every other child process.
    /// </summary>
    private const string Script = """exec >>"$1" 2>&1; shift; exec "$@" """;

    private const long MaxOutputBytes = 1 << 20;
    private static readonly TimeSpan SizeCheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>Runs the command. The output file is emptied whenever it has grown too large.</summary>
    /// <returns>The result, whose output is the end of both standard output and standard error.</returns>
    /// <exception cref="OperationCanceledException">The call was canceled, and the process tree was killed.</exception>
    public async Task<ProcessResult> RunAsync(
        IEnumerable<string> commandLine,
        IReadOnlyDictionary<string, string> environment,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var path = SidecarFile.GetPath(context.Options, "command.log");
        LogTail.PrepareFile(path);
        using var file = new FileStream(path, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite);
        var command = new Command("/bin/sh", ["-c", Script, "sh", path, .. commandLine])
        {
            Environment = environment,
            UseCLocale = false,
        };
        var running = context.Runner.RunAsync(command, timeout, cancellationToken);
        var removedOutput = "";
        do
        {
            await Task.WhenAny(running, Task.Delay(SizeCheckInterval, context.Clock, CancellationToken.None));
            if (file.Length > MaxOutputBytes)
            {
                removedOutput = LogTail.ReadEnd(path);
                file.SetLength(0);
            }
        } while (!running.IsCompleted);

        return await running with
        {
            Output = removedOutput + LogTail.ReadEnd(path),
        };
    }
}
