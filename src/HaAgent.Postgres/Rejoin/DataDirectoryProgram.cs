using System.Globalization;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Runs a custom command that fills the data directory, and validates the result.</summary>
/// <remarks>
/// Two commands writing to one data directory would corrupt it. Therefore no process that the command started is left
/// when the call returns, whether it succeeded, failed or was canceled.
/// </remarks>
internal sealed class DataDirectoryProgram(ServerContext context, DataDirectoryRemoval removal)
{
    /// <summary>
    /// Effectively unlimited, because the size of the cluster is unknown. Canceling the job kills the command.
    /// </summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(7);

    /// <summary>Runs the command.</summary>
    /// <param name="setting">The setting that configures the command, for error messages.</param>
    /// <param name="systemIdentifier">
    /// The system identifier that the restored cluster must have. Empty to accept any.
    /// </param>
    /// <returns>An error message, or null if a valid data directory was created.</returns>
    /// <exception cref="OperationCanceledException">The call was canceled, and the command has exited.</exception>
    public async Task<string?> RunAsync(
        string setting,
        string program,
        IEnumerable<string> arguments,
        Dictionary<string, string> environment,
        string systemIdentifier,
        CancellationToken stop
    )
    {
        environment[OrphanedTools.Mark] = context.DataDirectory;
        UnixFile.CreateFolders(context.DataDirectory); // pgBackRest does not restore into a missing directory.

        // Let a shell find and execute the command. On a dead mount that can hang, and inside this process it would
        // block the start of every other child process.
        var command = new Command("/bin/sh", ["-c", "exec \"$@\"", "sh", program, .. arguments])
        {
            Environment = environment,
            PlainLocale = false,
        };
        ProcessResult result;
        try
        {
            result = await context.Runner.RunAsync(command, Within, stop);
        }
        finally
        {
            foreach (var left in await OrphanedTools.EndAsync(context.DataDirectory, context.Clock))
            {
                PgLog.LeftAtWork(context.Log, setting, left);
            }
        }

        return result.Succeeded ? Objection(setting, systemIdentifier) : $"{setting} ({program}): {result.Complaint}";
    }

    private string? Objection(string setting, string systemIdentifier)
    {
        if (!File.Exists(Path.Combine(context.DataDirectory, PgControlFile.RelativePath)))
        {
            return $"{setting}: the command exited with code 0, but {context.DataDirectory} contains no database: "
                + $"{PgControlFile.RelativePath} is missing";
        }

        try
        {
            var found = PgControlFile.Read(context.DataDirectory).SystemIdentifier;
            if (systemIdentifier.Length > 0 && found != systemIdentifier)
            {
                return string.Create(
                    CultureInfo.InvariantCulture,
                    $"{setting}: the command restored another cluster (system identifier {found}; this cluster has {systemIdentifier}): check which backup it uses"
                );
            }
        }
        catch (ControlFileException e)
        {
            return $"{setting}: the command exited with code 0, but the control file is invalid: {e.Message}";
        }

        removal.CloseToOthers();
        return null;
    }
}
