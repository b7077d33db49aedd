using System.Text.Json.Nodes;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Versions;

namespace HaAgent.Postgres.Operations;

/// <summary>The local data of all restores and major upgrades.</summary>
public sealed class LocalCutovers
{
    private readonly ServerContext _context;
    private readonly JsonObject _settings;

    internal LocalCutovers(ServerContext context, JsonObject settings) => (_context, _settings) = (context, settings);

    public ICutoverData Open(ClusterOperation operation) =>
        operation.Request is { Kind: OperationKind.Upgrade, Version: var version }
            ? new MajorUpgrade(
                _context,
                new(_context, _settings),
                new(_context, version, UpgradeSchema.BinDirectory.Read(_settings)),
                operation
            )
            : new PointInTimeRestore(_context, new(_context, _settings), operation);

    /// <summary>Removes or reverts what the operations that have ended without this member have left.</summary>
    /// <param name="last">The latest operation, from a linearizable read.</param>
    public async Task CleanUpAsync(ClusterOperation? last)
    {
        if (
            last is { Request.Kind: OperationKind.Upgrade, State: OperationState.RolledBack }
            && last.HasFinished(StepAction.PrepareUpgrade)
            && PostgresVersion.OfDataDirectory(_context.DataDirectory).Major < last.Request.Version
        )
        {
            _context.Configuration.SetUpgradedPrograms(last.Request.Version, directory: null);
        }

        var inUse = last is { IsOpen: true } or { CanContinue: true } ? last.Generation : 0;
        foreach (var generation in DataExchange.FindGenerations(_context.DataDirectory).Except([inUse]))
        {
            await new DataExchange(_context, generation).CleanUpAsync();
        }
    }

    /// <summary>Deletes the data that restores have kept.</summary>
    public async Task DiscardOldAsync()
    {
        var exchanges = DataExchange
            .FindGenerations(_context.DataDirectory)
            .Select(generation => new DataExchange(_context, generation));
        foreach (var exchange in exchanges.Where(exchange => exchange.KeepsOld))
        {
            await exchange.DeleteAsync();
        }
    }
}
