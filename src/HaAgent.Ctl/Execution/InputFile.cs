using HaAgent.Ctl.Errors;

namespace HaAgent.Ctl.Execution;

/// <summary>Reads a file named on the command line.</summary>
internal static class InputFile
{
    /// <summary>Returns the contents of the file.</summary>
    /// <param name="file">A path, or <c>-</c> for stdin.</param>
    /// <exception cref="CtlException">The file cannot be read.</exception>
    public static async Task<string> ReadAsync(CtlContext context, string file)
    {
        try
        {
            return file == "-"
                ? await context.Terminal.ReadToEndAsync(context.Cancellation)
                : await File.ReadAllTextAsync(file, context.Cancellation);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CtlException($"Cannot read {file}: {exception.Message}");
        }
    }
}
