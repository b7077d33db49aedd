using System.Diagnostics;
using System.Text;

namespace HaAgent.Testing.Processes;

/// <summary>A command with somebody at its keyboard: what it says is read while it runs, it is answered, or interrupted as by Ctrl-C.</summary>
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
        // Background jobs of a script ignore SIGINT, and what they start inherits that.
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

        return new(Process.Start(start) ?? throw new InvalidOperationException($"{program} could not be started."));
    }

    /// <summary>Standard output so far.</summary>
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
        Eventually.HoldsAsync($"it says '{text}' (so far: {Heard})", within, () =>
            Heard.Contains(text, StringComparison.Ordinal)
        );

    public async Task SayAsync(string line)
    {
        await _process.StandardInput.WriteAsync(line + "\n");
        await _process.StandardInput.FlushAsync();
    }

    /// <summary>Ctrl-C.</summary>
    public void Interrupt() => LinuxProcesses.Send(_process.Id, Signal.Interrupt);

    /// <summary>Its end, which must come by itself.</summary>
    /// <exception cref="TimeoutException">It did not come.</exception>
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
