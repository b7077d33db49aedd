using HaAgent.Postgres.Libpq;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Provisioning;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Replicas;

/// <summary>Creates a replica with <c>pg_basebackup</c>.</summary>
internal sealed class PgBaseBackup(ServerContext context, DataDirectoryManager directoryManager)
{
    private const int MaxAttempts = 2;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Effectively unlimited, because the size of the database is unknown. Canceling the job kills
    /// <c>pg_basebackup</c>.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromDays(7);

    /// <summary>Takes a base backup of the source. If <c>pg_basebackup</c> fails, it is run once more.</summary>
    /// <returns>An error message, or null on success.</returns>
    public async Task<string?> CopyAsync(UpstreamAddress source, CancellationToken cancellationToken)
    {
        var problem = "";
        for (var i = 0; i < MaxAttempts; i++)
        {
            if (i > 0)
            {
                await Task.Delay(RetryDelay, context.Clock, cancellationToken);
            }

            var tablespaces = await new TablespaceLocator(context).GetTargetDirectoriesAsync(source, cancellationToken);
            if (directoryManager.PrepareForCreation("basebackup", tablespaces) is { } preparationProblem)
            {
                return preparationProblem;
            }

            // The server collects the backup manifest in a temporary file, and only a superuser can lift the limit on
            // such files. The parameter's name is the same in all translations of the error message.
            var omitManifest = problem.Contains("temp_file_limit", StringComparison.Ordinal);
            problem = await RunToolAsync(source, omitManifest, cancellationToken);
            if (problem is null)
            {
                return null;
            }

            PgLog.StepFailed(
                context.Log,
                $"base backup of {source.Host}:{source.Port} (attempt {i + 1} of {MaxAttempts})",
                problem
            );
        }

        return problem;
    }

    private async Task<string?> RunToolAsync(
        UpstreamAddress source,
        bool omitManifest,
        CancellationToken cancellationToken
    )
    {
        var options = context.Options;
        PassFile.Write(options.PassFile, source, options.Replication);
        var (connection, environment) = ConnInfo.PrepareForTool(
            ConnInfo.Build(source, options.Replication, context.Configuration.Database, context.Binary.LastVersion),
            options.PassFile
        );
        environment["PGOPTIONS"] = SessionSettings
            .ForAgent(context.Binary.LastVersion, isSuperuser: false)
            .ToStartupOptions();
        var command = new Command(
            context.Configuration.GetToolPath("pg_basebackup"),
            [
                $"--pgdata={options.DataDirectory}",
                "--wal-method=stream",
                $"--dbname={connection}",
                "--no-password",
                .. GetConfiguredArguments(omitManifest),
            ]
        )
        {
            Environment = environment,
        };
        ProcessResult result;
        try
        {
            result = await context.Runner.RunAsync(command, Timeout, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            await CleanUpAsync();
            throw;
        }

        if (!result.Succeeded)
        {
            await CleanUpAsync();
            return $"pg_basebackup: {result.ErrorSummary}";
        }

        CopiedDataDirectory.PrepareForStart(context);
        context.CreationMarker.Remove();
        return null;
    }

    private IEnumerable<string> GetConfiguredArguments(bool omitManifest)
    {
        IEnumerable<string> arguments = context.Configuration.BaseBackupArguments;
        return omitManifest
            ? arguments
                .Where(argument => !argument.StartsWith("--manifest-", StringComparison.Ordinal))
                .Append("--no-manifest")
            : arguments;
    }

    /// <summary>Kills leftover processes and removes the partial base backup.</summary>
    /// <remarks>
    /// pg_basebackup streams WAL in a second process. That process survives if the first is killed, and would write
    /// into the next base backup.
    /// </remarks>
    private async Task CleanUpAsync()
    {
        await OrphanedTools.KillAllAsync(context.Options, context.Clock);
        directoryManager.CleanUpFailedCreation();
    }
}
