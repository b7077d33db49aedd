using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using HaAgent.Configuration.Local;
using HaAgent.Model.Server;

namespace HaAgent.Scripts;

/// <summary>
/// Runs one operator script at a time, with a timeout. When the script is killed, its child processes are killed too.
/// </summary>
/// <param name="kill">
/// Kills a process tree; null uses SIGKILL. Tests use this parameter to simulate a process that cannot be killed.
/// </param>
/// <remarks>
/// The script inherits the agent's standard output and error. The agent therefore has no pipe to read, and cannot be
/// blocked by a daemon that the script starts.
/// </remarks>
internal sealed class ScriptRunner(TimeProvider clock, ILogger logger, Action<Process>? kill = null)
{
    /// <summary>
    /// The script is started through a shell, because locating and executing a file can hang on an unresponsive mount.
    /// Inside the agent, such a hang would block signal handling and the start of every other process.
    /// </summary>
    private static readonly string[] ShellArguments = ["-c", "exec \"$@\"", "sh"];

    /// <summary>The longest interval that a timer supports.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMilliseconds(int.MaxValue);

    /// <summary>A killed process that still exists after this time is considered stuck.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Completes when the process of the last run has exited. A killed process may take a long time to exit.
    /// </summary>
    public Task Completion { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Runs the script and logs the result. If the previous run has not exited, first waits a few seconds for it, and
    /// fails if it still has not exited.
    /// </summary>
    /// <param name="name">The name of the script in the log.</param>
    /// <param name="command">The executable and its arguments.</param>
    /// <param name="timeout">Measured from the start of the script.</param>
    /// <returns>
    /// Success if the script exited with code 0 within <paramref name="timeout"/>. A script that takes longer is
    /// killed.
    /// </returns>
    /// <exception cref="OperationCanceledException">
    /// <paramref name="cancellationToken"/> was canceled. The script was killed or never started.
    /// </exception>
    public async Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var startedAt = clock.GetTimestamp();
        // Leave the event loop thread, which must not wait for a process to start.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var failure = await ExecuteAsync(name, command, timeout < MaxTimeout ? timeout : MaxTimeout, cancellationToken);
        var elapsed = clock.GetElapsedTime(startedAt);
        if (failure is null)
        {
            ScriptLog.Succeeded(logger, name, elapsed.TotalSeconds);
            return StepResult.Ok(elapsed);
        }

        ScriptLog.Failed(logger, name, elapsed.TotalSeconds, failure);
        return StepResult.Failed(failure, elapsed);
    }

    /// <returns>The reason for the failure; null on success.</returns>
    private async Task<string?> ExecuteAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await Completion.WaitAsync(KillTimeout, clock, cancellationToken);
        }
        catch (TimeoutException)
        {
            return "its previous run was killed but has not exited yet";
        }

        cancellationToken.ThrowIfCancellationRequested();
        ScriptLog.Started(logger, name);
        if (!TryStart(command, out var process, out var problem))
        {
            return problem;
        }

        var pid = process.Id;
        var exit = WaitForExitCodeAsync(process);
        Completion = exit;
        using var deadline = new CancellationTokenSource(timeout, clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        try
        {
            return DescribeFailure(await exit.WaitAsync(linked.Token));
        }
        catch (OperationCanceledException)
        {
            // Switch threads before killing. The cancellation may have come from the event loop thread, which must not
            // be delayed because it may be about to fence PostgreSQL.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            Kill(name, process);
            Completion = WaitForKilledProcessAsync(name, pid, exit);
            if (cancellationToken.IsCancellationRequested)
            {
                ScriptLog.Canceled(logger, name);
                throw;
            }

            return $"it took longer than {timeout.TotalSeconds:0} s and was killed";
        }
    }

    /// <summary>
    /// Describes an exit code; returns null for success. The shell exits with 126 or 127 when it cannot execute a
    /// command.
    /// </summary>
    private static string? DescribeFailure(int exitCode) =>
        exitCode switch
        {
            0 => null,
            126 => "exit code 126: the script, or a command that it calls, is not executable",
            127 => "exit code 127: the script, or a command that it calls, was not found",
            _ => $"exit code {exitCode}",
        };

    private static bool TryStart(
        ImmutableArray<string> command,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out Process? process,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(false)] out string? problem
    )
    {
        var startInfo = new ProcessStartInfo("/bin/sh", ShellArguments.Concat(command))
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
        };
        foreach (var name in startInfo.Environment.Keys.Where(ProcessEnvironment.IsAgentOnly).ToList())
        {
            startInfo.Environment.Remove(name);
        }

        process = new Process { StartInfo = startInfo };
        try
        {
            process.Start();
            process.StandardInput.Close();
            problem = null;
            return true;
        }
        catch (Exception e) when (e is Win32Exception or IOException or InvalidOperationException)
        {
            process.Dispose();
            process = null;
            problem = $"it could not be started: {e.Message}";
            return false;
        }
    }

    private static async Task<int> WaitForExitCodeAsync(Process process)
    {
        using (process)
        {
            await process.WaitForExitAsync(CancellationToken.None);
            return process.ExitCode;
        }
    }

    private void Kill(string name, Process process)
    {
        try
        {
            (kill ?? (tree => tree.Kill(entireProcessTree: true)))(process);
        }
        catch (InvalidOperationException)
        {
            // The process has already exited.
        }
        catch (Exception e) when (e is Win32Exception or AggregateException)
        {
            // For example, a child process runs as another user through sudo.
            ScriptLog.NotAllKilled(logger, name, e.Message);
        }
    }

    private async Task WaitForKilledProcessAsync(string name, int pid, Task exit)
    {
        try
        {
            await exit.WaitAsync(KillTimeout, clock);
        }
        catch (TimeoutException)
        {
            ScriptLog.CannotBeKilled(logger, name, pid);
            await exit;
        }
    }
}
