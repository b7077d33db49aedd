using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Creates a replica by trying the methods of <c>postgresql.create_replica_methods</c> in order until one succeeds.
/// </summary>
internal sealed class ReplicaCreation(ServerContext context, DataDirectoryRemoval removal)
{
    private readonly PgBaseBackup _baseBackup = new(context, removal);
    private readonly DataDirectoryProgram _program = new(context, removal);
    private readonly CopyProgress _progress = new(context);

    public Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop) =>
        Steps.RunAsync(
            context,
            plan.Source is { } source ? $"replica creation from {source.Name}" : "replica creation from a backup",
            () => TryMethodsAsync(plan, stop)
        );

    private async Task<string?> TryMethodsAsync(CopyPlan plan, CancellationToken stop)
    {
        UpstreamAddress? address = null;
        if (plan.Source is { } source && !UpstreamAddress.TryParse(source.ConnUrl, out address))
        {
            return $"cannot copy {source.Name}: its conn_url is '{source.ConnUrl}'";
        }

        if (context.Layout.ObjectionToCreation(context.Configuration) is { } layoutProblem)
        {
            return layoutProblem;
        }

        var methods = Methods(plan);
        var problems = new List<string>();
        foreach (var method in methods)
        {
            var hasExistingFiles = method.KeepsData && Directory.Exists(Path.Combine(context.DataDirectory, "base"));
            var problem = await Steps.TryAsync(() =>
                _progress.DuringAsync(
                    token => TryAsync(method, address, plan.SystemIdentifier, token),
                    hasExistingFiles,
                    stop
                )
            );
            if (problem is null)
            {
                PgLog.ReplicaCreated(context.Log, method.Name);
                return null;
            }

            problems.Add(problem);
            if (problems.Count < methods.Count)
            {
                PgLog.MethodFailed(context.Log, method.Name, problem, methods[problems.Count].Name);
            }
        }

        if (context.Marker.Exists && context.Postmaster.Process is ServerProcess.None)
        {
            // Remove the files that were kept for a next method.
            removal.ClearUnfinished();
        }

        return problems.Count == 0
            ? "no method of postgresql.create_replica_methods works without a leader (no_leader)"
            : string.Join("; ", problems);
    }

    private List<ReplicaMethod> Methods(CopyPlan plan) =>
        plan.Plain
            ? [ReplicaMethod.BaseBackup]
            :
            [
                .. context.Configuration.ReplicaMethods.Where(method =>
                    plan.Source is not null || method.NeedsNoSource
                ),
            ];

    private async Task<string?> TryAsync(
        ReplicaMethod method,
        UpstreamAddress? source,
        string systemIdentifier,
        CancellationToken stop
    )
    {
        // This throws if a process of an earlier attempt is stuck in the kernel, so that no second writer is started.
        await OrphanedTools.EndAsync(context.DataDirectory, context.Clock);
        return method.Program is { } program
            ? await CopyAsync(method, program, source, systemIdentifier, stop)
            : await _baseBackup.CopyAsync(source!, stop); // only selected if there is a source
    }

    private async Task<string?> CopyAsync(
        ReplicaMethod method,
        OperatorsProgram program,
        UpstreamAddress? source,
        string systemIdentifier,
        CancellationToken stop
    )
    {
        if (
            (method.KeepsData ? removal.PrepareForUpdate(method.Name) : removal.PrepareForCreation(method.Name)) is
            { } obstacle
        )
        {
            return obstacle;
        }

        var (connection, environment) = (
            "",
            new Dictionary<string, string> { ["PGPASSFILE"] = context.Options.PassFile }
        );
        if (source is not null)
        {
            PassFile.Write(context.Options.PassFile, source, context.Options.Replication);
            (connection, environment) = ConnInfo.ForTool(
                ConnInfo.To(
                    source,
                    context.Options.Replication,
                    context.Configuration.Database,
                    context.Binary.LastVersion
                ),
                context.Options.PassFile
            );
        }

        string? problem;
        try
        {
            problem = await _program.RunAsync(
                "postgresql." + method.Name,
                program.Command[0],
                method.Arguments(context.Options.Scope, context.DataDirectory, connection),
                environment,
                systemIdentifier,
                stop
            );
        }
        catch (OperationCanceledException)
        {
            Leave(keep: method.KeepsData);
            throw;
        }

        if (problem is not null)
        {
            Leave(keep: method is { KeepsData: true, TakesOwnOptionsOnly: false });
            return problem;
        }

        CopyEnd.Settle(context);
        context.Marker.Remove();
        return null;
    }

    private void Leave(bool keep)
    {
        if (keep)
        {
            removal.KeepForUpdate();
        }
        else
        {
            removal.ClearUnfinished();
        }
    }
}
