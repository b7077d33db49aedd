using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Runbooks;

/// <summary>What operations keep on this member's disk between their steps.</summary>
public sealed class LocalOperations
{
    private readonly ServerStorage _context;
    private readonly JsonObject _settings;

    internal LocalOperations(ServerStorage context, JsonObject settings)
    {
        _context = context;
        _settings = settings;
    }

    /// <summary>Returns the tools for one execution of a step.</summary>
    public IStepTools OpenTools(ClusterOperation operation, OperationRecords? records = null) =>
        new LocalStepTools(_context, _settings, operation, records);

    /// <inheritdoc cref="StepLogs.Read"/>
    public string? ReadOutput(long id) => new StepLogs(_context).Read(id);

    /// <summary>
    /// Records that an authorized client of the REST API, or the local schedule, wants the operation.
    /// </summary>
    public void Approve(ClusterOperation operation) => GetApprovalFile(operation.Slot).Write(Identify(operation));

    /// <summary>Returns whether <see cref="Approve"/> was called for this request, at its present stage.</summary>
    public bool IsApproved(ClusterOperation operation) => GetApprovalFile(operation.Slot).Read() == Identify(operation);

    public void RevokeApproval(OperationSlot slot)
    {
        if (GetApprovalFile(slot) is { Exists: true } file)
        {
            file.Remove();
        }
    }

    /// <summary>Completes or undoes what the ended restores and upgrades have left.</summary>
    /// <param name="records">The result of a linearizable read.</param>
    /// <returns>False if some old data cannot be deleted yet.</returns>
    public async Task<bool> CleanUpAsync(OperationRecords records)
    {
        var isClean = true;

        // An operation that is open or can be resumed still needs its work directory.
        var inUse = records.Last is { IsUnfinished: true } last ? last.Generation : 0;
        foreach (var generation in WorkDirectories.FindGenerations(_context.DataDirectory).Except([inUse]))
        {
            // The member reports such a directory, which only the operator may delete.
            if (WorkDirectories.FindNewerVersion(_context.DataDirectory, generation) is not null)
            {
                continue;
            }

            var isRunning = await ReplacementServer.IsRunningAsync(_context);
            isClean &= await new DataExchange(_context, generation).CleanUpAsync(records.State, isRunning);
        }

        // An upgrade that was rolled back must not leave its programs recorded, unless this member has the new data.
        if (
            records.Last is { Request.Kind: OperationKind.Upgrade, State: OperationState.RolledBack } upgrade
            && upgrade.HasFinished(StepAction.PrepareUpgrade)
            && PostgresVersion.OfDataDirectory(_context.DataDirectory).Major < upgrade.Request.Version
        )
        {
            _context.Configuration.SetUpgradedPrograms(upgrade.Request.Version, directory: null);
        }

        return isClean;
    }

    /// <summary>The end of an inspection is a decision of its own, and needs a new approval.</summary>
    private static string Identify(ClusterOperation operation) =>
        string.Join(
            ' ',
            operation.StartedAt.UtcTicks,
            operation.Generation,
            operation.HasFinished(StepAction.Inspect),
            JsonSerializer.Serialize(operation.Request, OperationJson.Default.OperationRequest)
        );

    private SidecarFile GetApprovalFile(OperationSlot slot) =>
        new(_context.Options, $"approved-{slot.ToString().ToLowerInvariant()}");
}
