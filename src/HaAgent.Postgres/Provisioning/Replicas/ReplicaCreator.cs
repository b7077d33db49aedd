using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Postgres.Wal.Archiving;

namespace HaAgent.Postgres.Provisioning.Replicas;

/// <summary>
/// Creates a replica by trying the methods of <c>postgresql.create_replica_methods</c> in order until one succeeds.
/// </summary>
internal sealed class ReplicaCreator(
    ServerContext context,
    DataDirectoryManager directoryManager,
    ArchiveBacklog backlog,
    ReplacedData replaced
)
{
    private readonly PgBaseBackup _baseBackup = new(context, directoryManager);
    private readonly DataDirectoryCommand _command = new(context, directoryManager);
    private readonly CopySizeReporter _progress = new(context);

    public Task<StepResult> CreateAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken) =>
        StepRunner.RunAsync(
            context,
            plan.Source is { } source ? $"replica creation from {source.Name}" : "replica creation from a backup",
            () => TryMethodsAsync(plan, cancellationToken)
        );

    private async Task<ErrorMessage?> TryMethodsAsync(ReplicaCreationPlan plan, CancellationToken cancellationToken)
    {
        UpstreamAddress? address = null;
        if (plan.Source is { } source && !UpstreamAddress.TryParse(source.ConnUrl, out address))
        {
            return $"cannot create a replica from {source.Name}: invalid conn_url '{source.ConnUrl}'";
        }

        if (context.Layout.ValidateForCreation(context.Configuration)?.Text is { } layoutProblem)
        {
            return layoutProblem;
        }

        var programs = new ProgramSelector(context);
        if (plan.Source is not null && await programs.SelectForAsync(plan.Source, cancellationToken) is { } missing)
        {
            return missing;
        }

        if (address is not null)
        {
            await new OrphanedDirectories(context, backlog, address).ClearAsync(cancellationToken);
        }

        context.Configuration.RefreshBinDirectory();
        await context.Binary.GetInfoAsync(cancellationToken);
        var methods = SelectMethods(plan);
        var problems = new List<string>();
        foreach (var method in methods)
        {
            var hasExistingFiles = method.KeepsData && Directory.Exists(Path.Combine(context.DataDirectory, "base"));
            var problem = await replaced.MakeRoomForAsync(plan.SystemIdentifier, () =>
                _progress.RunAsync(
                    token => RunMethodAsync(method, address, plan.SystemIdentifier, token),
                    isCustom: method.Invocation is not null,
                    hasExistingFiles,
                    cancellationToken
                )
            );
            if (problem is null)
            {
                // The data is complete even if its programs are missing. Those of another version refuse to start it.
                _ = await programs.SelectForDataAsync(cancellationToken);
                backlog.Kept.ReleaseAll(); // A custom method may have copied the source's backlog.
                new ServerLogs(context).MoveBack();
                PgLog.ReplicaCreated(context.Log, method.Name);
                return null;
            }

            problems.Add(problem.Text);
            if (problems.Count < methods.Count)
            {
                PgLog.MethodFailed(context.Log, method.Name, problem.Text, methods[problems.Count].Name);
            }
        }

        if (context.Postmaster.Process is ServerProcess.None)
        {
            // All methods have failed, so remove any files that a keep_data method left for reuse.
            directoryManager.CleanUpFailedCreation();
        }

        return problems.Count == 0
            ? "no method of postgresql.create_replica_methods works without a leader (no_leader)"
            : string.Join("; ", problems);
    }

    private List<ReplicaMethod> SelectMethods(ReplicaCreationPlan plan) =>
        plan.ForceBaseBackup
            ? [ReplicaMethod.BaseBackup]
            :
            [
                .. context.Configuration.ReplicaMethods.Where(method =>
                    plan.Source is not null || method.NeedsNoSource
                ),
            ];

    private async Task<ErrorMessage?> RunMethodAsync(
        ReplicaMethod method,
        UpstreamAddress? source,
        string systemIdentifier,
        CancellationToken cancellationToken
    )
    {
        // Kill the tools that an earlier method or agent left running. The call throws if one is stuck in the kernel,
        // so that two tools never write to the data directory at the same time.
        await OrphanedTools.KillAllAsync(context.Options, context.Clock);
        return method.Invocation is { } invocation
            ? await RunCustomMethodAsync(method, invocation, source, systemIdentifier, cancellationToken)
            // The source is not null here: without one, SelectMethods excludes basebackup.
            : await _baseBackup.CopyAsync(source!, cancellationToken);
    }

    private async Task<ErrorMessage?> RunCustomMethodAsync(
        ReplicaMethod method,
        MethodCommand invocation,
        UpstreamAddress? source,
        string systemIdentifier,
        CancellationToken cancellationToken
    )
    {
        var preparationProblem = method.KeepsData
            ? directoryManager.PrepareForReuse(method.Name)
            : directoryManager.PrepareForCreation(method.Name);
        if (preparationProblem is not null)
        {
            return preparationProblem;
        }

        if (!method.KeepsData)
        {
            // As in Patroni, such a command may create the directory itself.
            _ = directoryManager.TryRemoveEmptyDirectory();
        }

        var connection = "";
        var environment = new Dictionary<string, string> { ["PGPASSFILE"] = context.Options.PassFile };
        if (source is not null)
        {
            (connection, environment) = context.PrepareToolLogin(source, context.Configuration.ReplicationUser);
        }

        ErrorMessage? problem;
        try
        {
            problem = await _command.RunAsync(
                "postgresql." + method.Name,
                invocation.Command[0],
                method.BuildArguments(context.Options.Scope, context.DataDirectory, connection),
                environment,
                systemIdentifier,
                cancellationToken
            );
        }
        catch (OperationCanceledException)
        {
            CleanUp(keepFiles: method.KeepsData);
            throw;
        }

        if (problem is not null)
        {
            // As in Patroni, a failed method with no_params has its files removed despite keep_data.
            CleanUp(keepFiles: method.KeepsData && !method.HasNoParams);
            return problem;
        }

        CopiedDataDirectory.PrepareForStart(context);
        context.CreationMarker.Remove();
        return null;
    }

    private void CleanUp(bool keepFiles)
    {
        if (keepFiles)
        {
            directoryManager.KeepFilesForReuse();
        }
        else
        {
            directoryManager.CleanUpFailedCreation();
        }
    }
}
