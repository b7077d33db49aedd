using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Makes a replica by <c>pg_basebackup</c>.</summary>
internal sealed class PgBaseBackup(ServerContext context, DataDirectoryRemoval removal)
{
    private const int Tries = 2;
    private static readonly TimeSpan BetweenTries = TimeSpan.FromSeconds(5);

    /// <summary>Nobody knows how long the copy of a cluster takes. Cancelling the job ends it.</summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(7);

    /// <returns>What failed; null when done.</returns>
    public async Task<string?> CopyAsync(UpstreamAddress source, CancellationToken stop)
    {
        var problem = "";
        for (var i = 0; i < Tries; i++)
        {
            if (i > 0)
            {
                await Task.Delay(BetweenTries, context.Clock, stop).ConfigureAwait(false);
            }

            var tablespaces = await new CopiedTablespaces(context).AskAsync(source, stop).ConfigureAwait(false);
            if (removal.PrepareForCreation("basebackup", tablespaces) is { } obstacle)
            {
                return obstacle;
            }

            problem = await TryAsync(source, stop).ConfigureAwait(false);
            if (problem is null)
            {
                return null;
            }

            PgLog.StepFailed(context.Log, $"try {i + 1} of {Tries} to copy {source.Host}:{source.Port}", problem);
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
            result = await context.Runner.RunAsync(command, Within, stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            await ClearAsync().ConfigureAwait(false);
            throw;
        }

        if (!result.Succeeded)
        {
            await ClearAsync().ConfigureAwait(false);
            return $"pg_basebackup: {result.Complaint}";
        }

        CopyEnd.Settle(context);
        context.Marker.Remove();
        return null;
    }

    /// <remarks>
    /// The tool has a second process, which receives WAL. It survives when the first one is killed, and would write into the next copy.
    /// </remarks>
    private async Task ClearAsync()
    {
        await OrphanedTools.EndAsync(context.DataDirectory, context.Clock).ConfigureAwait(false);
        removal.ClearUnfinished();
    }
}
