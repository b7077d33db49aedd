using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using HaAgent.Configuration.Local;
using HaAgent.Core.Server;

namespace HaAgent.Scripts;

/// <summary>Runs one of the operator's programs. There is never a second run beside it, its time is limited, and its children end with it.</summary>
/// <remarks>
/// It writes to the agent's own output, so nothing has to be read from it, and a daemon that it leaves running does not block anything.
/// </remarks>
/// <param name="kill">Ends a process and its children; null: by SIGKILL. Tests have one that cannot be killed.</param>
internal sealed class Script(TimeProvider clock, ILogger logger, Action<Process>? kill = null)
{
    /// <summary>
    /// A separate process looks for the program and executes it. On a dead mount this can take for ever. In this process it would block every
    /// other start of a program, and the signals.
    /// </summary>
    private static readonly string[] Shell = ["-c", "exec \"$@\"", "sh"];

    /// <summary>The longest that a timer can be set to.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(int.MaxValue);

    /// <summary>A process that was killed and is still there after this time will not end soon.</summary>
    private static readonly TimeSpan DiesWithin = TimeSpan.FromSeconds(5);

    /// <summary>Completes when nothing is left of the last run, which may be long after it was killed.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    /// <param name="name">For the log.</param>
    /// <param name="command">Program and arguments.</param>
    /// <param name="limit">Counted from its start. Before that it waits a few seconds for the end of an earlier run, and then fails.</param>
    /// <returns>Done when it ended with exit code 0 within <paramref name="limit"/>; past that it is killed.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="calledOff"/> was signalled: it was killed, or never begun.</exception>
    public async Task<StepResult> RunAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan limit,
        CancellationToken calledOff
    )
    {
        var begun = clock.GetTimestamp();
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // a start takes time, and the caller has none
        var result = await TryAsync(name, command, limit < Longest ? limit : Longest, calledOff).ConfigureAwait(false);
        var took = clock.GetElapsedTime(begun);
        if (result is null)
        {
            ScriptLog.Done(logger, name, took);
            return StepResult.Ok(took);
        }

        ScriptLog.Failed(logger, name, took, result);
        return StepResult.Failed(result, took);
    }

    /// <returns>Why it failed; null: it did not.</returns>
    private async Task<string?> TryAsync(
        string name,
        ImmutableArray<string> command,
        TimeSpan limit,
        CancellationToken calledOff
    )
    {
        try
        {
            await Ended.WaitAsync(DiesWithin, clock, calledOff).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return "its last run has not ended yet, though it was killed";
        }

        calledOff.ThrowIfCancellationRequested();
        ScriptLog.Begins(logger, name);
        if (!TryStart(command, out var running, out var problem))
        {
            return problem;
        }

        var pid = running.Id;
        var exit = ExitAsync(running);
        Ended = exit;
        using var deadline = new CancellationTokenSource(limit, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(calledOff, deadline.Token);
        try
        {
            return Problem(await exit.WaitAsync(either.Token).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            // The caller cannot wait: it may be the loop that is about to fence.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            Kill(name, running);
            Ended = FollowToTheEndAsync(name, pid, exit);
            if (calledOff.IsCancellationRequested)
            {
                ScriptLog.CalledOff(logger, name);
                throw;
            }

            return $"it took longer than {limit.TotalSeconds:0} s and was killed";
        }
    }

    /// <summary>What an exit code says; 126 and 127 are the shell's own where it cannot execute the program.</summary>
    private static string? Problem(int exitCode) =>
        exitCode switch
        {
            0 => null,
            126 => "exit code 126: the program, or one that it calls, may not be executed",
            127 => "exit code 127: the program, or one that it calls, is not there",
            _ => $"exit code {exitCode}",
        };

    private static bool TryStart(
        ImmutableArray<string> command,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out Process? process,
        [System.Diagnostics.CodeAnalysis.NotNullWhen(false)] out string? problem
    )
    {
        var start = new ProcessStartInfo("/bin/sh", Shell.Concat(command))
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
        };
        foreach (var name in start.Environment.Keys.Where(ProcessEnvironment.IsForTheAgentOnly).ToList())
        {
            start.Environment.Remove(name);
        }

        process = new Process { StartInfo = start };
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

    private static async Task<int> ExitAsync(Process process)
    {
        using (process)
        {
            await process.WaitForExitAsync(CancellationToken.None).ConfigureAwait(false);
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
            // It has just ended by itself.
        }
        catch (Exception e) when (e is Win32Exception or AggregateException)
        {
            ScriptLog.NotAllKilled(logger, name, e.Message); // a child that belongs to another user, through sudo
        }
    }

    private async Task FollowToTheEndAsync(string name, int pid, Task ended)
    {
        try
        {
            await ended.WaitAsync(DiesWithin, clock).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            ScriptLog.CannotBeKilled(logger, name, pid);
            await ended.ConfigureAwait(false);
        }
    }
}
