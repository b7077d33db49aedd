using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using HaAgent.Linux;
using HaAgent.Model.Values;

namespace HaAgent.Postgres.Processes;

/// <summary>Runs a command that must not outlive a deadline, even if the agent is frozen or killed.</summary>
/// <remarks>
/// The command runs under <c>timeout</c> from coreutils, which creates a process group and kills that group at the
/// deadline. The agent kills the group as soon as the command has exited or the call is canceled.
/// </remarks>
internal static class BoundedProcess
{
    /// <summary>
    /// How long to wait for the end of the output. A child that has left the process group may never close it.
    /// </summary>
    private static readonly TimeSpan OutputTimeout = TimeSpan.FromMilliseconds(100);

    public static string? FindTimeoutProgram() => SystemPrograms.Find("timeout");

    /// <summary>Runs the command. A cancellation kills the process group on the thread that cancels.</summary>
    /// <returns>An error message, or null if the exit code is 0. A cancellation is returned as an error.</returns>
    public static async Task<string?> RunAsync(
        Command command,
        Instant deadline,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        var program = FindTimeoutProgram() ?? "timeout";
        var limit = deadline - Instant.Now(clock);

        // For timeout, a duration of 0 means no limit.
        if (limit < TimeSpan.FromMilliseconds(1) || cancellationToken.IsCancellationRequested)
        {
            return "there was no time left to run it";
        }

        var seconds = limit.TotalSeconds.ToString("0.000", CultureInfo.InvariantCulture);
        using var process = new Process();
        process.StartInfo = ProcessRunner.CreateStartInfo(
            command with
            {
                Program = program,
                Arguments = ["-s", "KILL", seconds, command.Program, .. command.Arguments],
            }
        );
        try
        {
            process.Start();
        }
        catch (Win32Exception e)
        {
            return $"{program} could not be started: {e.Message}";
        }

        process.StandardInput.Close();
        var output = ProcessRunner.ReadTailAsync(process.StandardOutput, onLine: null);
        var error = ProcessRunner.ReadTailAsync(process.StandardError, onLine: null);
        var hasExited = await WaitAndKillGroupAsync(process, deadline, clock, cancellationToken);
        if (hasExited && process.ExitCode == 0)
        {
            return null;
        }

        if (cancellationToken.IsCancellationRequested)
        {
            return "it was killed, because the request no longer applies";
        }

        if (!hasExited || process.ExitCode == 128 + Libc.SIGKILL)
        {
            return string.Create(CultureInfo.InvariantCulture, $"it did not finish within {limit.TotalSeconds:0.0} s");
        }

        await TaskWait.WaitForAnyAsync(clock, OutputTimeout, CancellationToken.None, Task.WhenAll(output, error));
        return new ProcessResult(
            process.ExitCode,
            output.IsCompleted ? await output : "",
            error.IsCompleted ? await error : ""
        ).ErrorSummary;
    }

    /// <returns>Whether the process exited before the deadline.</returns>
    private static async Task<bool> WaitAndKillGroupAsync(
        Process process,
        Instant deadline,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        var exit = process.WaitForExitAsync(CancellationToken.None);
        await using (cancellationToken.Register(KillGroup))
        {
            await TaskWait.WaitForAnyAsync(clock, deadline - Instant.Now(clock), CancellationToken.None, exit);
        }

        var hasExited = process.HasExited;
        KillGroup();
        return hasExited;

        void KillGroup()
        {
            process.Kill(); // A process that has just started may not have created its group yet.
            _ = Libc.kill(-process.Id, Libc.SIGKILL);
        }
    }
}
