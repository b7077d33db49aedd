using System.ComponentModel;
using System.Diagnostics;
using System.Text;

namespace HaAgent.Postgres.Processes;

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
    public bool UseCLocale { get; init; } = true;

    /// <summary>The working directory, or null to use the agent's.</summary>
    public string? WorkingDirectory { get; init; }

    /// <summary>The standard input. It must fit into the pipe buffer (64 KiB).</summary>
    public string Input { get; init; } = "";

    /// <summary>Receives each line of standard error as it is written. A long line may lack its beginning.</summary>
    public Action<string>? OnErrorLine { get; init; }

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
    /// The maximum number of output characters in <see cref="ErrorSummary"/>: enough for the last lines of output, and
    /// short enough for a log entry or a REST response.
    /// </summary>
    private const int MaxErrorSummaryLength = 2000;

    /// <summary>
    /// The exit code and the end of standard error, for error messages. Standard output is used if standard error is
    /// empty.
    /// </summary>
    public string ErrorSummary
    {
        get
        {
            var text = Error.Trim().Length > 0 ? Error.Trim() : Output.Trim();
            text = text.Length > MaxErrorSummaryLength ? "... " + text[^MaxErrorSummaryLength..] : text;
            return ExitCode is { } code ? $"exit code {code}: {text}" : text;
        }
    }
}

/// <summary>Runs commands to completion and captures their output.</summary>
internal sealed class ProcessRunner(TimeProvider clock)
{
    private const int MaxOutputLength = 256 * 1024;
    private static readonly TimeSpan StreamCloseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Runs the command. After <paramref name="timeout"/>, its process tree is killed and the result has no exit code.
    /// </summary>
    /// <exception cref="OperationCanceledException">The call was canceled, and the process tree was killed.</exception>
    public async Task<ProcessResult> RunAsync(Command command, TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var process = new Process { StartInfo = CreateStartInfo(command) };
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
        var output = ReadTailAsync(process.StandardOutput, onLine: null);
        var error = ReadTailAsync(process.StandardError, command.OnErrorLine);
        using var timeoutSource = new CancellationTokenSource(timeout, clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeoutSource.Token);
        try
        {
            await process.WaitForExitAsync(linked.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            cancellationToken.ThrowIfCancellationRequested();
            return new ProcessResult(
                ExitCode: null,
                await WaitForOutputAsync(output),
                $"{command.Name} did not finish within {timeout.TotalSeconds:0} s"
            );
        }

        return new ProcessResult(process.ExitCode, await WaitForOutputAsync(output), await WaitForOutputAsync(error));
    }

    internal static ProcessStartInfo CreateStartInfo(Command command)
    {
        var startInfo = new ProcessStartInfo(command.Program, command.Arguments)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = command.WorkingDirectory ?? "",
        };
        startInfo.Environment.Clear();
        foreach (var (name, value) in CleanEnvironment.Build(command.Environment))
        {
            startInfo.Environment[name] = value;
        }

        if (command.UseCLocale)
        {
            // The agent can parse only untranslated output.
            startInfo.Environment["LC_ALL"] = "C";
            startInfo.Environment["LANG"] = "C";
        }

        return startInfo;
    }

    /// <summary>
    /// Returns the output of a stream, or an empty string if the stream does not end within
    /// <see cref="StreamCloseTimeout"/>. A daemon that the command started may keep the stream open indefinitely.
    /// </summary>
    private async Task<string> WaitForOutputAsync(Task<string> tail)
    {
        try
        {
            return await tail.WaitAsync(StreamCloseTimeout, clock);
        }
        catch (TimeoutException)
        {
            return "";
        }
    }

    internal static async Task<string> ReadTailAsync(StreamReader reader, Action<string>? onLine)
    {
        var tail = new StringBuilder();
        var buffer = new char[4096];
        var incompleteLine = "";
        try
        {
            int read;
            while ((read = await reader.ReadAsync(buffer, CancellationToken.None)) > 0)
            {
                tail.Append(buffer, 0, read);
                if (onLine is not null)
                {
                    var lines = (incompleteLine + new string(buffer, 0, read)).Split('\n');
                    Array.ForEach(lines[..^1], onLine);
                    incompleteLine = lines[^1][Math.Max(0, lines[^1].Length - buffer.Length)..];
                }

                if (tail.Length > 2 * MaxOutputLength)
                {
                    tail.Remove(0, tail.Length - MaxOutputLength);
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

        return tail.Length > MaxOutputLength
            ? tail.ToString(tail.Length - MaxOutputLength, MaxOutputLength)
            : tail.ToString();
    }
}
