using System.Collections.Immutable;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres;

/// <summary>
/// Computes the content of a server's configuration files: the configured settings, without those that the server would
/// reject.
/// </summary>
internal sealed class FilePlanner(ServerContext context)
{
    private readonly ParameterTrial _trial = new(context.Runner, () => context.Configuration, context.Warn);

    /// <summary>
    /// Makes the next plan validate rejected settings again. Called when the operator requests a reload.
    /// </summary>
    public void Forget() => _trial.Forget();

    /// <summary>Builds the plan for the current configuration.</summary>
    /// <param name="catalog">The catalog of the server that will read the files.</param>
    /// <param name="isPrimary">The server's current or intended role.</param>
    /// <param name="follow">The WAL source of a standby, or null if there is none.</param>
    public async Task<FilePlan> MakeAsync(
        ServerBinary.Known? binary,
        ParameterCatalog catalog,
        bool isPrimary,
        WalSource? follow,
        CancellationToken stop
    )
    {
        var configuration = context.Configuration;
        var parameters = catalog.Transform(
            configuration.Parameters(isPrimary, leadsStandbyCluster: follow?.Remote is not null),
            context.Warn
        );
        var recovery = isPrimary ? configuration.RecoveryConf.Clear() : GetRecoverySettings(configuration, follow);
        var refused = binary is null
            ? ImmutableHashSet<string>.Empty
            : await _trial.RefusedAsync(binary, Together(parameters, recovery, binary.Version), stop);

        // Read each time, because a standby learns new limits while it replays its primary's WAL.
        var floors = isPrimary ? new Dictionary<string, long>() : await context.ControlData.LimitsOfPrimaryAsync(stop);
        return new FilePlan(
            configuration,
            ServerParameters.Of(parameters, recovery, refused, floors, context.Warn),
            binary?.Version ?? context.Binary.LastVersion,
            isPrimary,
            follow
        );
    }

    private static ImmutableSortedDictionary<string, string> GetRecoverySettings(
        PostgresEffectiveConfiguration configuration,
        WalSource? follow
    ) =>
        follow?.Remote is not null && configuration.StandbyApplyDelay is { } delay
            ? configuration.RecoveryConf.SetItem("recovery_min_apply_delay", delay)
            : configuration.RecoveryConf;

    private static Dictionary<string, string> Together(
        SortedDictionary<string, string> parameters,
        ImmutableSortedDictionary<string, string> recovery,
        PostgresVersion version
    )
    {
        var all = new Dictionary<string, string>(parameters, StringComparer.OrdinalIgnoreCase);
        foreach (
            var (name, value) in RecoveryParameters.ForStandby(recovery, primaryConnInfo: null, slotName: null, version)
        )
        {
            all.TryAdd(name, value);
        }

        return all;
    }
}
