using System.ComponentModel;
using System.Diagnostics;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Platform.Linux;

namespace HaAgent.Ctl.Editing;

/// <summary>Lets the operator edit a text in an external editor, using a temporary file.</summary>
internal static class ExternalEditor
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Opens the editor and returns the edited text.</summary>
    /// <exception cref="CtlException">
    /// No editor was found, the editor failed, or the temporary file is unusable.
    /// </exception>
    public static async Task<string> EditAsync(CtlContext context, string text)
    {
        var editor = FindEditor(context.GetVariable);
        var suffix = Path.GetRandomFileName().Replace(".", "", StringComparison.Ordinal);
        var file = Path.Combine(Path.GetTempPath(), $"{context.ClusterName.Replace('/', '_')}-config-{suffix}.yaml");
        try
        {
            await WriteAsync(file, text, context.Cancellation);
            using (context.Interrupts.Suspend())
            {
                await RunAsync(editor, file, context.Cancellation);
            }

            return InputLimit.Configuration.ReadFile(file);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CtlException(
                $"Cannot use the temporary file {file} for the editor ({exception.Message}). Check TMPDIR."
            );
        }
        finally
        {
            if (File.Exists(file))
            {
                File.Delete(file);
            }
        }
    }

    /// <summary>
    /// Finds the editor. <c>$EDITOR</c> is treated as a single path; it is not split into arguments or passed to a
    /// shell.
    /// </summary>
    /// <remarks>The error message uses the wording of <c>patronictl</c>.</remarks>
    private static string FindEditor(Func<string, string?> getVariable)
    {
        var configured = getVariable("EDITOR");
        if (!string.IsNullOrEmpty(configured))
        {
            // If the editor does not exist, its start fails with an error that names it.
            return ExecutableLocator.Find(configured, getVariable("PATH")) ?? configured;
        }

        return ExecutableLocator.Find("editor", getVariable("PATH"))
            ?? ExecutableLocator.Find("vi", getVariable("PATH"))
            ?? throw new CtlException("EDITOR environment variable is not set. editor or vi are not available");
    }

    private static async Task WriteAsync(string file, string text, CancellationToken cancellationToken)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnerOnly; // the configuration may contain secrets
        }

        await using var writer = new StreamWriter(file, options);
        await writer.WriteAsync(text.AsMemory(), cancellationToken);
    }

    private static async Task RunAsync(string editor, string file, CancellationToken cancellationToken)
    {
        using var process = Start(editor, file);
        await process.WaitForExitAsync(cancellationToken);
        if (process.ExitCode != 0)
        {
            throw new CtlException($"Editor exited with return code {process.ExitCode}");
        }
    }

    private static Process Start(string editor, string file)
    {
        try
        {
            return Process.Start(new ProcessStartInfo(editor, [file]) { UseShellExecute = false })
                ?? throw new CtlException($"Cannot start the editor {editor}. Set EDITOR to the path of a program.");
        }
        catch (Win32Exception exception)
        {
            throw new CtlException(
                $"Cannot start the editor {editor}. Set EDITOR to the path of a program. Cause: {exception.Message}"
            );
        }
    }
}
