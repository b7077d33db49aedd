using System.Diagnostics;
using System.Text;

namespace HaAgent.Testing.Processes;

/// <summary>
/// A running command that a test uses as an operator would: the test reads its output, answers its prompts, or presses
/// Ctrl-C.
/// </summary>
public sealed class Conversation : IAsyncDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _heard = new();
    private readonly Task _listening;
    private readonly Task<string> _errors;
    private readonly long _began = TimeProvider.System.GetTimestamp();

    private Conversation(Process process)
    {
        _process = process;
        _listening = ListenAsync();
        _errors = process.StandardError.ReadToEndAsync();
    }

    public static Conversation Start(
        string program,
        IReadOnlyList<string> arguments,
        IReadOnlyDictionary<string, string?> environment
    )
    {
        // A background job of a shell script ignores SIGINT, and its children inherit that. Restore the default.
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

        return new Conversation(
            Process.Start(start) ?? throw new InvalidOperationException($"{program} could not be started.")
        );
    }

    /// <summary>The standard output so far.</summary>
    public string Heard
    {
        get
        {
            lock (_heard)
            {
                return _heard.ToString();
            }
        }
    }

    public Task HearsAsync(string text, TimeSpan within) =>
        Eventually.HoldsAsync($"the output contains '{text}' (so far: {Heard})", within, () =>
            Heard.Contains(text, StringComparison.Ordinal)
        );

    public async Task SayAsync(string line)
    {
        await _process.StandardInput.WriteAsync(line + "\n");
        await _process.StandardInput.FlushAsync();
    }

    /// <summary>Sends SIGINT, as Ctrl-C does.</summary>
    public void Interrupt() => LinuxProcesses.Send(_process.Id, Signal.Interrupt);

    /// <summary>Waits until the command exits on its own.</summary>
    /// <exception cref="TimeoutException">The command is still running.</exception>
    public async Task<CommandResult> EndAsync(TimeSpan within)
    {
        await _process.WaitForExitAsync().WaitAsync(within);
        await _listening;
        return new CommandResult(_process.ExitCode, Heard, await _errors, TimeProvider.System.GetElapsedTime(_began));
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            await _process.WaitForExitAsync();
        }

        await _listening;
        _process.Dispose();
    }

    private async Task ListenAsync()
    {
        var buffer = new char[4096];
        while (await _process.StandardOutput.ReadAsync(buffer) is > 0 and var read)
        {
            lock (_heard)
            {
                _heard.Append(buffer, 0, read);
            }
        }
    }
}
