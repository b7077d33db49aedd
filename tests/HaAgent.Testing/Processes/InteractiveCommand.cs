using System.Diagnostics;
using System.Text;

namespace HaAgent.Testing.Processes;

/// <summary>
/// A running command that a test uses as an operator would: the test reads its output, answers its prompts, or presses
/// Ctrl-C.
/// </summary>
public sealed class InteractiveCommand : IAsyncDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _output = new();
    private readonly Task _reading;
    private readonly Task<string> _errors;
    private readonly long _started = TimeProvider.System.GetTimestamp();

    private InteractiveCommand(Process process)
    {
        _process = process;
        _reading = ReadOutputAsync();
        _errors = process.StandardError.ReadToEndAsync();
    }

    public static InteractiveCommand Start(
        string program,
        IReadOnlyList<string> arguments,
        IReadOnlyDictionary<string, string?> environment
    )
    {
        // A background job of a shell script ignores SIGINT, and its children inherit that setting. Restore the
        // default, so that Interrupt works.
        var start = new ProcessStartInfo("env", ["--default-signal=INT", program, .. arguments])
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = "/",
        };
        foreach (var (name, value) in environment)
        {
            start.Environment[name] = value;
        }

        return new InteractiveCommand(
            Process.Start(start) ?? throw new InvalidOperationException($"{program} could not be started.")
        );
    }

    /// <summary>The standard output so far.</summary>
    public string Output
    {
        get
        {
            lock (_output)
            {
                return _output.ToString();
            }
        }
    }

    public Task WaitForOutputAsync(string text, TimeSpan timeout) =>
        Eventually.HoldsAsync($"the output contains '{text}' (so far: {Output})", timeout, () =>
            Output.Contains(text, StringComparison.Ordinal)
        );

    public async Task TypeLineAsync(string line)
    {
        await _process.StandardInput.WriteAsync(line + "\n");
        await _process.StandardInput.FlushAsync();
    }

    /// <summary>Sends SIGINT, as Ctrl-C does.</summary>
    public void Interrupt() => LinuxProcesses.Send(_process.Id, Signal.Interrupt);

    /// <summary>Waits until the command exits on its own.</summary>
    /// <exception cref="TimeoutException">The command is still running.</exception>
    public async Task<CommandResult> WaitForExitAsync(TimeSpan timeout)
    {
        await _process.WaitForExitAsync().WaitAsync(timeout);
        await _reading;
        return new CommandResult(
            _process.ExitCode,
            Output,
            await _errors,
            TimeProvider.System.GetElapsedTime(_started)
        );
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            await _process.WaitForExitAsync();
        }

        await _reading;
        _process.Dispose();
    }

    private async Task ReadOutputAsync()
    {
        var buffer = new char[4096];
        while (await _process.StandardOutput.ReadAsync(buffer) is > 0 and var read)
        {
            lock (_output)
            {
                _output.Append(buffer, 0, read);
            }
        }
    }
}
