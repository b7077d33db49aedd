using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Makes a replica by the methods of <c>postgresql.create_replica_methods</c>: the first that succeeds ends it.</summary>
internal sealed class ReplicaCreation(ServerContext context, DataDirectoryRemoval removal)
{
    private readonly PgBaseBackup _baseBackup = new(context, removal);
    private readonly DataDirectoryProgram _program = new(context, removal);
    private readonly CopyProgress _progress = new(context);

    public Task<StepResult> CloneAsync(CopyPlan plan, CancellationToken stop) =>
        Steps.RunAsync(
            context,
            plan.Source is { } source ? $"the copy of {source.Name}" : "the copy from a backup",
            async () =>
            {
                UpstreamAddress? address = null;
                if (plan.Source is { } named && !UpstreamAddress.TryParse(named.ConnUrl, out address))
                {
                    return $"cannot copy {named.Name}: its conn_url is '{named.ConnUrl}'";
                }

                if (context.Layout.ObjectionToCreation(context.Configuration) is { } objection)
                {
                    return objection;
                }

                var methods = Methods(plan);
                var problems = new List<string>();
                foreach (var method in methods)
                {
                    var overOldFiles =
                        method.KeepsData && Directory.Exists(Path.Combine(context.DataDirectory, "base"));
                    var problem = await Steps
                        .TryAsync(() =>
                            _progress.DuringAsync(
                                enough => TryAsync(method, address, plan.SystemIdentifier, enough),
                                overOldFiles,
                                stop
                            )
                        )
                        .ConfigureAwait(false);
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
                    removal.ClearUnfinished(); // what was kept for the next method
                }

                return problems.Count == 0
                    ? "no method of postgresql.create_replica_methods works without a leader (no_leader)"
                    : string.Join("; ", problems);
            }
        );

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
        // What an earlier try has left may hang in the kernel. This throws then, so nothing is begun beside it.
        await OrphanedTools.EndAsync(context.DataDirectory, context.Clock).ConfigureAwait(false);
        return method.Program is { } program
            ? await CopyAsync(method, program, source, systemIdentifier, stop).ConfigureAwait(false)
            : await _baseBackup.CopyAsync(source!, stop).ConfigureAwait(false); // without a source, Methods leaves it out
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
            problem = await _program
                .RunAsync(
                    "postgresql." + method.Name,
                    program.Command[0],
                    method.Arguments(context.Options.Scope, context.DataDirectory, connection),
                    environment,
                    systemIdentifier,
                    stop
                )
                .ConfigureAwait(false);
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
