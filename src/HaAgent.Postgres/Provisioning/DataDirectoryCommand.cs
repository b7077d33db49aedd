using System.Globalization;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;

namespace HaAgent.Postgres.Provisioning;

/// <summary>Runs a custom command that fills the data directory, and validates the result.</summary>
/// <remarks>
/// Two commands writing to one data directory would corrupt it. Therefore all processes that the command started are
/// killed before the call returns, whether the command succeeded, failed or was canceled.
/// </remarks>
internal sealed class DataDirectoryCommand(ServerContext context, DataDirectoryManager directoryManager)
{
    /// <summary>
    /// Effectively unlimited, because the size of the cluster is unknown. The command is killed if the call is
    /// canceled.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromDays(7);

    /// <summary>Runs the command.</summary>
    /// <param name="setting">The setting that configures the command, for error messages.</param>
    /// <param name="systemIdentifier">
    /// The system identifier that the restored cluster must have. Empty to accept any.
    /// </param>
    /// <returns>An error message, or null if a valid data directory was created.</returns>
    /// <exception cref="OperationCanceledException">The call was canceled, and the command has exited.</exception>
    public async Task<string?> RunAsync(
        string setting,
        string executable,
        IEnumerable<string> arguments,
        Dictionary<string, string> environment,
        string systemIdentifier,
        CancellationToken cancellationToken
    )
    {
        environment[OrphanedTools.MarkerVariable] = context.DataDirectory;
        // pgBackRest does not restore into a missing directory.
        UnixFileSystem.CreatePrivateDirectories(context.DataDirectory);

        // Let a shell find and execute the command. Searching for the executable can hang on a dead mount, and such a
        // hang inside the agent's process would block the start of every other child process.
        var command = new Command("/bin/sh", ["-c", "exec \"$@\"", "sh", executable, .. arguments])
        {
            Environment = environment,
            UseCLocale = false,
        };
        ProcessResult result;
        try
        {
            result = await context.Runner.RunAsync(command, Timeout, cancellationToken);
        }
        finally
        {
            foreach (var leftover in await OrphanedTools.KillAllAsync(context.DataDirectory, context.Clock))
            {
                PgLog.LeftoverProcessKilled(context.Log, setting, leftover);
            }
        }

        return result.Succeeded
            ? ValidateResult(setting, systemIdentifier)
            : $"{setting} ({executable}): {result.ErrorSummary}";
    }

    private string? ValidateResult(string setting, string systemIdentifier)
    {
        if (!File.Exists(Path.Combine(context.DataDirectory, PgControlFile.RelativePath)))
        {
            return $"{setting}: the command exited with code 0, but {context.DataDirectory} contains no database: "
                + $"{PgControlFile.RelativePath} is missing";
        }

        try
        {
            var actual = PgControlFile.Read(context.DataDirectory).SystemIdentifier;
            if (systemIdentifier.Length > 0 && actual != systemIdentifier)
            {
                return string.Create(
                    CultureInfo.InvariantCulture,
                    $"{setting}: the command restored another cluster (system identifier {actual}; this cluster has {systemIdentifier}). Check which backup the command uses"
                );
            }
        }
        catch (ControlFileException e)
        {
            return $"{setting}: the command exited with code 0, but the control file is invalid: {e.Message}";
        }

        directoryManager.RestrictPermissions();
        return null;
    }
}
