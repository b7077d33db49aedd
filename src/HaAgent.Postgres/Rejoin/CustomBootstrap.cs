using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Creates the data directory of a new cluster with the command of <c>bootstrap.method</c>, for example one that
/// restores a backup.
/// </summary>
/// <remarks>
/// The result is equivalent to that of initdb: a cleanly shut down primary to which no client has connected. WAL has
/// been replayed to the recovery target, a new timeline has begun, and the configured superuser can log in.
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
        Steps.RunAsync(context, $"bootstrap.{method.Name}", () => CreateOrCleanUpAsync(method, stop));

    private async Task<string?> CreateOrCleanUpAsync(BootstrapMethod method, CancellationToken stop)
    {
        var problem = RecoveryTarget.Validate(method)
            ?? context.Layout.ObjectionToCreation(context.Configuration)
            ?? removal.PrepareForCreation(method.Name);
        if (problem is not null)
        {
            return problem;
        }

        try
        {
            problem = await Steps.TryAsync(() => RestoreAndRecoverAsync(method, stop));
        }
        catch (OperationCanceledException)
        {
            await context.Postmaster.Exited;
            removal.ClearUnfinished();
            throw;
        }

        if (problem is null)
        {
            // The creation marker stays until the roles exist, so that an incomplete cluster is recognized as such.
            return null;
        }

        removal.ClearUnfinished();
        return $"{problem}. The incomplete data directory was removed. "
            + $"Correct bootstrap.{method.Name} or its backup, then start the agent again";
    }

    private Task<string?> RunCommandAsync(BootstrapMethod method, CancellationToken stop) =>
        _program.RunAsync(
            "bootstrap." + method.Name,
            method.Program.Command[0],
            method.Arguments(context.Options.Scope, context.DataDirectory),
            new Dictionary<string, string> { ["PGPASSFILE"] = context.Options.PassFile },
            systemIdentifier: "",
            stop
        );

    private async Task<string?> RestoreAndRecoverAsync(BootstrapMethod method, CancellationToken stop)
    {
        var options = context.Options;
        var progress = new CopyProgress(context);
        if (
            await progress.DuringAsync(token => RunCommandAsync(method, token), overOldFiles: false, stop) is
            { } problem
        )
        {
            return problem;
        }

        // Read the recovery settings first, because writing the configuration removes them.
        var (recovery, objection) = RecoveryTarget.Of(method, options.DataDirectory);
        if (objection is not null)
        {
            return objection;
        }

        // No server is running, so the PID file came with the backup.
        File.Delete(Path.Combine(options.DataDirectory, PostmasterPidFile.Name));
        CopyEnd.Settle(context);
        context.Files.AppendBootstrapHba(context.Configuration);
        if (await context.Binary.AskAsync(stop) is not { } binary)
        {
            return $"{context.Configuration.Tool("postgres")} --version printed no version: check postgresql.bin_dir";
        }

        var catalog = await knowledge.OfInstalledAsync(stop);
        var plan = await planner.MakeAsync(binary, catalog, isPrimary: true, follow: null, stop);
        context.Files.Write(plan, context.Warn);
        context.Files.WriteSignals(asPrimary: true);
        StatisticsFolder.Prepare(
            context.Files.ConfPath(plan.Configuration),
            options.DataDirectory,
            binary.Version,
            context.Warn
        );
        if (recovery is not null && await _recovery.RunAsync(plan, recovery, stop) is { } unfinished)
        {
            return $"the restored server did not reach the end of its recovery: {unfinished}";
        }

        return await SuperuserPassword.SetAsync(context, plan, hasReplayed: recovery is not null, stop);
    }
}
