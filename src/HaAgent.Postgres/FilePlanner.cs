using System.Collections.Immutable;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres;

/// <summary>Decides the content of a server's files: the configured settings, without those that this server would refuse.</summary>
internal sealed class FilePlanner(ServerContext context)
{
    private readonly ParameterTrial _trial = new(context.Runner, () => context.Configuration, context.Warn);

    /// <summary>The operator has asked for a reload, so settings that were refused are tried again.</summary>
    public void Forget() => _trial.Forget();

    /// <param name="catalog">Of the server that is to read the files.</param>
    /// <param name="isPrimary">What it is, or is to be started as.</param>
    /// <param name="follow">For a standby: whom to stream from.</param>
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
        var recovery =
            isPrimary ? configuration.RecoveryConf.Clear()
            : follow?.Remote is not null && configuration.StandbyApplyDelay is { } delay
                ? configuration.RecoveryConf.SetItem("recovery_min_apply_delay", delay)
            : configuration.RecoveryConf;
        var refused = binary is null
            ? ImmutableHashSet<string>.Empty
            : await _trial
                .RefusedAsync(binary, Together(parameters, recovery, binary.Version), stop)
                .ConfigureAwait(false);

        // Read each time, because a standby learns new limits while it replays its primary's WAL.
        var floors = isPrimary
            ? new Dictionary<string, long>()
            : await context.ControlData.LimitsOfPrimaryAsync(stop).ConfigureAwait(false);
        return new(
            configuration,
            ServerParameters.Of(parameters, recovery, refused, floors, context.Warn),
            binary?.Version ?? context.Binary.LastVersion,
            isPrimary,
            follow
        );
    }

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
