using System.ComponentModel;
using System.Diagnostics;
using System.Text;

namespace HaAgent.Postgres.Control;

/// <summary>
/// A command to run to completion. It is started without a shell, so arguments need no quoting and cannot inject
/// commands.
/// </summary>
internal sealed record Command(string Program, IReadOnlyList<string> Arguments)
{
    /// <summary>Variables to add to the <see cref="CleanEnvironment"/>.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Whether to run in the C locale, so that the output can be parsed. False for commands whose result depends on the
    /// locale, such as initdb.
    /// </summary>
    public bool PlainLocale { get; init; } = true;

    /// <summary>The working directory, or null to use the agent's.</summary>
    public string? WorkingDirectory { get; init; }

    /// <summary>The standard input. It must fit into the pipe buffer (64 KiB).</summary>
    public string Input { get; init; } = "";

    public string Name => Path.GetFileName(Program);
}

/// <summary>The exit code and output of a <see cref="Command"/>.</summary>
/// <param name="ExitCode">Null if the command timed out or could not be started.</param>
/// <param name="Output">The last part of standard output.</param>
/// <param name="Error">The last part of standard error, or the reason why there is no exit code.</param>
internal sealed record ProcessResult(int? ExitCode, string Output, string Error)
{
    public bool Succeeded => ExitCode == 0;

    /// <summary>
    /// In characters. Enough for the last lines of output, and short enough for a log entry or a REST response.
    /// </summary>
    private const int LongestComplaint = 2000;

    /// <summary>The exit code and the last output, for error messages.</summary>
    public string Complaint
    {
        get
        {
            var said = Error.Trim().Length > 0 ? Error.Trim() : Output.Trim();
            said = said.Length > LongestComplaint ? "... " + said[^LongestComplaint..] : said;
            return ExitCode is { } code ? $"exit code {code}: {said}" : said;
        }
    }
}

/// <summary>Runs commands to completion and captures their output.</summary>
internal sealed class ProcessRunner(TimeProvider clock)
{
    private const int KeptCharacters = 256 * 1024;
    private static readonly TimeSpan StreamsCloseWithin = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Runs the command. After <paramref name="timeout"/>, its process tree is killed and the result has no exit code.
    /// </summary>
    /// <exception cref="OperationCanceledException">The call was canceled, and the process tree was killed.</exception>
    public async Task<ProcessResult> RunAsync(Command command, TimeSpan timeout, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        using var process = new Process { StartInfo = StartInfo(command) };
        try
        {
            process.Start();
        }
        catch (Win32Exception e)
        {
            return new ProcessResult(
                ExitCode: null,
                Output: "",
                $"{command.Program} could not be started: {e.Message}"
            );
        }

        if (command.Input.Length > 0)
        {
            await process.StandardInput.WriteAsync(command.Input);
        }

        process.StandardInput.Close();
        var output = ReadTailAsync(process.StandardOutput);
        var error = ReadTailAsync(process.StandardError);
        using var deadline = new CancellationTokenSource(timeout, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        try
        {
            await process.WaitForExitAsync(either.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            stop.ThrowIfCancellationRequested();
            return new ProcessResult(
                ExitCode: null,
                await WithinAsync(output),
                $"{command.Name} did not finish within {timeout.TotalSeconds:0} s"
            );
        }

        return new ProcessResult(process.ExitCode, await WithinAsync(output), await WithinAsync(error));
    }

    private static ProcessStartInfo StartInfo(Command command)
    {
        var start = new ProcessStartInfo(command.Program, command.Arguments)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = command.WorkingDirectory ?? "",
        };
        start.Environment.Clear();
        foreach (var (name, value) in CleanEnvironment.Variables(command.Environment))
        {
            start.Environment[name] = value;
        }

        if (command.PlainLocale)
        {
            // Translated output could not be parsed.
            start.Environment["LC_ALL"] = "C";
            start.Environment["LANG"] = "C";
        }

        return start;
    }

    /// <summary>
    /// Waits briefly for the end of a stream. A daemon started by a script may keep the stream open indefinitely.
    /// </summary>
    private async Task<string> WithinAsync(Task<string> tail)
    {
        try
        {
            return await tail.WaitAsync(StreamsCloseWithin, clock);
        }
        catch (TimeoutException)
        {
            return "";
        }
    }

    private static async Task<string> ReadTailAsync(StreamReader reader)
    {
        var kept = new StringBuilder();
        var buffer = new char[4096];
        try
        {
            int read;
            while ((read = await reader.ReadAsync(buffer, CancellationToken.None)) > 0)
            {
                kept.Append(buffer, 0, read);
                if (kept.Length > 2 * KeptCharacters)
                {
                    kept.Remove(0, kept.Length - KeptCharacters);
                }
            }
        }
        catch (IOException)
        {
            // The pipe broke. Return what was read so far.
        }
        catch (ObjectDisposedException)
        {
            // The caller has stopped waiting and disposed the process.
        }

        return kept.Length > KeptCharacters
            ? kept.ToString(kept.Length - KeptCharacters, KeptCharacters)
            : kept.ToString();
    }
}
