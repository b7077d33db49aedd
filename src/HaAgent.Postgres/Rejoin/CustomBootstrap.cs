using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Makes the data directory of a new cluster by the program of <c>bootstrap.method</c>, such as one that restores a backup.</summary>
/// <remarks>
/// When this ends, the server is down in order, and a primary: replay of WAL has reached its target, the new timeline has begun, and the configured
/// superuser can log in. No client was let in. So what follows is the same as after initdb.
/// </remarks>
internal sealed class CustomBootstrap(
    ServerContext context,
    DataDirectoryRemoval removal,
    FilePlanner planner,
    ParameterKnowledge knowledge
)
{
    private readonly DataDirectoryProgram _program = new(context, removal);
    private readonly ArchiveRecovery _recovery = new(context);

    public Task<StepResult> InitializeAsync(BootstrapMethod method, CancellationToken stop) =>
        Steps.RunAsync(context, $"bootstrap.{method.Name}", async () =>
        {
            if (
                (
                    RecoveryTarget.Objection(method)
                    ?? context.Layout.ObjectionToCreation(context.Configuration)
                    ?? removal.PrepareForCreation(method.Name)
                ) is
                { } obstacle
            )
            {
                return obstacle;
            }

            string? problem;
            try
            {
                problem = await Steps.TryAsync(() => MakeAsync(method, stop)).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                await context.Postmaster.Exited.ConfigureAwait(false);
                removal.ClearUnfinished();
                throw;
            }

            if (problem is null)
            {
                return null; // the marker stays until the users exist, because half a cluster must not look complete
            }

            removal.ClearUnfinished();
            return $"{problem}. What it had made is removed. Correct bootstrap.{method.Name} or its backup: the next start of an agent tries again";
        });

    private async Task<string?> MakeAsync(BootstrapMethod method, CancellationToken stop)
    {
        var options = context.Options;
        var environment = new Dictionary<string, string> { ["PGPASSFILE"] = options.PassFile };
        if (
            await new CopyProgress(context)
                .DuringAsync(
                    enough =>
                        _program.RunAsync(
                            "bootstrap." + method.Name,
                            method.Program.Command[0],
                            method.Arguments(options.Scope, options.DataDirectory),
                            environment,
                            systemIdentifier: "",
                            enough
                        ),
                    overOldFiles: false,
                    stop
                )
                .ConfigureAwait(false) is
            { } problem
        )
        {
            return problem;
        }

        // Read them first: what is written next removes them.
        var (recovery, objection) = RecoveryTarget.Of(method, options.DataDirectory);
        if (objection is not null)
        {
            return objection;
        }

        File.Delete(Path.Combine(options.DataDirectory, PostmasterPidFile.Name)); // no server runs here, so it came with the copy
        CopyEnd.Settle(context);
        context.Files.AppendBootstrapHba(context.Configuration);
        if (await context.Binary.AskAsync(stop).ConfigureAwait(false) is not { } binary)
        {
            return $"{context.Configuration.Tool("postgres")} --version gave no version: is postgresql.bin_dir right?";
        }

        var catalog = await knowledge.OfInstalledAsync(stop).ConfigureAwait(false);
        var plan = await planner.MakeAsync(binary, catalog, isPrimary: true, follow: null, stop).ConfigureAwait(false);
        context.Files.Write(plan, context.Warn);
        context.Files.WriteSignals(asPrimary: true);
        StatisticsFolder.Prepare(
            context.Files.ConfPath(plan.Configuration),
            options.DataDirectory,
            binary.Version,
            context.Warn
        );
        if (
            recovery is not null
            && await _recovery.RunAsync(plan, recovery, stop).ConfigureAwait(false) is { } unfinished
        )
        {
            return $"the restored server did not reach the end of its recovery: {unfinished}";
        }

        return await SuperuserPassword
            .SetAsync(context, plan, hasReplayed: recovery is not null, stop)
            .ConfigureAwait(false);
    }
}
