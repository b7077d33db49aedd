using System.Globalization;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Runs a program of the operator that fills the data directory, and looks at what it has made.</summary>
/// <remarks>
/// Two programs at work in one data directory would destroy it. So when this returns, no process that the program has started is left,
/// whether it succeeded, failed or was called off.
/// </remarks>
internal sealed class DataDirectoryProgram(ServerContext context, DataDirectoryRemoval removal)
{
    /// <summary>Nobody knows how long the copy of a cluster takes. Cancelling the job ends it.</summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(7);

    /// <param name="setting">Where the program is configured: how its failure is named.</param>
    /// <param name="systemIdentifier">Of the cluster that it is to restore; empty: any.</param>
    /// <returns>What failed; null: a whole data directory is there.</returns>
    /// <exception cref="OperationCanceledException">It was called off, and has ended.</exception>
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
        UnixFile.CreateFolders(context.DataDirectory); // pgBackRest does not restore into a directory that is missing

        // A shell looks for the program and executes it: on a dead mount that can take for ever, and here it would block every other start.
        var command = new Command("/bin/sh", ["-c", "exec \"$@\"", "sh", program, .. arguments])
        {
            Environment = environment,
            PlainLocale = false,
        };
        ProcessResult result;
        try
        {
            result = await context.Runner.RunAsync(command, Within, stop).ConfigureAwait(false);
        }
        finally
        {
            foreach (
                var left in await OrphanedTools.EndAsync(context.DataDirectory, context.Clock).ConfigureAwait(false)
            )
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
            return $"{setting}: the program ended with exit code 0, but {context.DataDirectory} holds no database: {PgControlFile.RelativePath} is missing";
        }

        try
        {
            var found = PgControlFile.Read(context.DataDirectory).SystemIdentifier;
            if (systemIdentifier.Length > 0 && found != systemIdentifier)
            {
                return string.Create(
                    CultureInfo.InvariantCulture,
                    $"{setting}: the program has restored another cluster (system identifier {found}; this one has {systemIdentifier}): look at which backup it takes"
                );
            }
        }
        catch (ControlFileException e)
        {
            return $"{setting}: the program ended with exit code 0, but PostgreSQL could not use its work: {e.Message}";
        }

        removal.CloseToOthers();
        return null;
    }
}
