using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Creates a replica with <c>pg_basebackup</c>.</summary>
internal sealed class PgBaseBackup(ServerContext context, DataDirectoryRemoval removal)
{
    private const int Tries = 2;
    private static readonly TimeSpan BetweenTries = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Effectively unlimited, because the size of the cluster is unknown. Canceling the job kills the tool.
    /// </summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(7);

    /// <returns>An error message, or null on success.</returns>
    public async Task<string?> CopyAsync(UpstreamAddress source, CancellationToken stop)
    {
        var problem = "";
        for (var i = 0; i < Tries; i++)
        {
            if (i > 0)
            {
                await Task.Delay(BetweenTries, context.Clock, stop);
            }

            var tablespaces = await new CopiedTablespaces(context).AskAsync(source, stop);
            if (removal.PrepareForCreation("basebackup", tablespaces) is { } obstacle)
            {
                return obstacle;
            }

            problem = await TryAsync(source, stop);
            if (problem is null)
            {
                return null;
            }

            PgLog.StepFailed(
                context.Log,
                $"base backup of {source.Host}:{source.Port} (attempt {i + 1} of {Tries})",
                problem
            );
        }

        return problem;
    }

    private async Task<string?> TryAsync(UpstreamAddress source, CancellationToken stop)
    {
        var options = context.Options;
        PassFile.Write(options.PassFile, source, options.Replication);
        var (connection, environment) = ConnInfo.ForTool(
            ConnInfo.To(source, options.Replication, context.Configuration.Database, context.Binary.LastVersion),
            options.PassFile
        );
        var command = new Command(
            context.Configuration.Tool("pg_basebackup"),
            [
                $"--pgdata={options.DataDirectory}",
                "--wal-method=stream",
                $"--dbname={connection}",
                "--no-password",
                .. context.Configuration.BaseBackupArguments,
            ]
        )
        {
            Environment = environment,
        };
        ProcessResult result;
        try
        {
            result = await context.Runner.RunAsync(command, Within, stop);
        }
        catch (OperationCanceledException)
        {
            await ClearAsync();
            throw;
        }

        if (!result.Succeeded)
        {
            await ClearAsync();
            return $"pg_basebackup: {result.Complaint}";
        }

        CopyEnd.Settle(context);
        context.Marker.Remove();
        return null;
    }

    /// <remarks>
    /// pg_basebackup streams WAL in a second process. That process survives if the first is killed, and would write
    /// into the next base backup.
    /// </remarks>
    private async Task ClearAsync()
    {
        await OrphanedTools.EndAsync(context.DataDirectory, context.Clock);
        removal.ClearUnfinished();
    }
}
