namespace HaAgent.Ctl.Interaction;

/// <summary>The standard input, output and error streams.</summary>
/// <param name="readSecret">Reads a line without echo. It is null if the input is not a terminal.</param>
internal sealed class Terminal(
    TextReader input,
    TextWriter output,
    TextWriter error,
    bool outputIsTerminal,
    Func<string?>? readSecret = null
)
{
    private const string EraseScreen = "\u001b[2J";
    private const string MoveToTopLeft = "\u001b[1;1H";

    public TextWriter Out { get; } = output;
    public TextWriter Error { get; } = error;
    public bool OutputIsTerminal { get; } = outputIsTerminal;

    public void WriteLine(string text) => Out.Write(text + "\n");

    /// <summary>Reads a line, or returns null at the end of the input.</summary>
    /// <remarks>
    /// The console's own <c>ReadLineAsync</c> blocks and ignores Ctrl-C, so the read runs on another thread. On
    /// cancellation this method returns, but that thread stays blocked in the read.
    /// </remarks>
    public Task<string?> ReadLineAsync(CancellationToken cancellationToken) =>
        Task.Run(ReadLine, CancellationToken.None).WaitAsync(cancellationToken);

    /// <summary>Like <see cref="ReadLineAsync"/>, but without echo if the input is a terminal.</summary>
    public Task<string?> ReadSecretAsync(CancellationToken cancellationToken) =>
        Task.Run(readSecret ?? ReadLine, CancellationToken.None).WaitAsync(cancellationToken);

    public Task<string> ReadToEndAsync(InputLimit limit, CancellationToken cancellationToken) =>
        Task.Run(() => limit.ReadToEnd(input, "stdin"), CancellationToken.None).WaitAsync(cancellationToken);

    /// <summary>Clears the screen if the output is a terminal.</summary>
    public void Clear()
    {
        if (OutputIsTerminal)
        {
            Out.Write(EraseScreen + MoveToTopLeft);
        }
    }

    /// <remarks>A terminal limits the length of a line itself, and only its own method lets the user edit it.</remarks>
    private string? ReadLine() => readSecret is null ? InputLimit.Answer.ReadLine(input) : input.ReadLine();
}
