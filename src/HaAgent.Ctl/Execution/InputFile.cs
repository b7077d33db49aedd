using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Interaction;

namespace HaAgent.Ctl.Execution;

/// <summary>Reads a file named on the command line.</summary>
internal static class InputFile
{
    /// <summary>Returns the contents of the file.</summary>
    /// <param name="file">A path, or <c>-</c> for stdin.</param>
    /// <exception cref="CtlException">The file cannot be read, or exceeds the limit.</exception>
    public static async Task<string> ReadAsync(CtlContext context, string file, InputLimit limit)
    {
        try
        {
            // Reading a FIFO blocks, and must not make the command ignore Ctrl-C.
            return file == "-"
                ? await context.Terminal.ReadToEndAsync(limit, context.Cancellation)
                : await Task.Run(() => limit.ReadFile(file), CancellationToken.None).WaitAsync(context.Cancellation);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CtlException($"Cannot read {file}: {exception.Message}");
        }
    }
}
