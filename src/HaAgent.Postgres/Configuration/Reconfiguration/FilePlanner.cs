using System.Collections.Immutable;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Replication.StandbyClusters;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Configuration.Reconfiguration;

/// <summary>
/// Computes the content of a server's configuration files: the configured settings, without those that the server would
/// reject.
/// </summary>
internal sealed class FilePlanner(ServerClient context)
{
    /// <summary>Marks the <c>application_name</c> of a standby that must not confirm synchronous commits.</summary>
    /// <remarks>No member's name contains a slash. A suffix could be lost, as PostgreSQL truncates the name.</remarks>
    private const string UnverifiedPrefix = "unverified/";

    private readonly ParameterDryRun _dryRun = new(context.Runner, () => context.Configuration, context.Warn);

    public StandbyLeaderName NameAtSource { get; } = new(context);

    /// <summary>
    /// Discards the cached validation result, so that the next plan checks previously rejected settings again. Called
    /// when the operator requests a reload.
    /// </summary>
    public void ClearValidationCache() => _dryRun.ClearCache();

    /// <summary>Builds the plan for the current configuration.</summary>
    /// <param name="catalog">The catalog of the server that will read the files.</param>
    /// <param name="isPrimary">The server's current or intended role.</param>
    /// <param name="source">The WAL source of a standby, or null if there is none.</param>
    public async Task<FilePlan> BuildPlanAsync(
        ServerBinary.BinaryInfo? binary,
        ParameterCatalog catalog,
        bool isPrimary,
        WalSource? source,
        CancellationToken cancellationToken
    )
    {
        var configuration = context.Configuration;
        var parameters = catalog.SanitizeAll(
            configuration.GetParameters(isPrimary, isStandbyLeader: source?.Remote is not null),
            context.Warn
        );
        var recovery = isPrimary ? configuration.RecoveryConf.Clear() : GetRecoverySettings(configuration, source);
        var rejected = binary is null
            ? ImmutableHashSet<string>.Empty
            : await _dryRun.FindRejectedAsync(
                binary,
                MergeWithRecoverySettings(parameters, recovery, binary.Version),
                cancellationToken
            );

        // A standby's limits, such as max_connections, must not be lower than its primary's. Read the primary's limits
        // from the control file each time, because they change as the standby replays WAL.
        var primaryLimits = isPrimary
            ? new Dictionary<string, long>()
            : await context.ControlData.ReadPrimaryLimitsAsync(cancellationToken);
        return new FilePlan(
            configuration,
            ServerParameters.Build(parameters, recovery, rejected, primaryLimits, context.Warn),
            binary?.Version ?? context.Binary.LastVersion,
            isPrimary,
            source
        )
        {
            ApplicationName = source switch
            {
                { Remote: not null } => await NameAtSource.GetAsync(source, cancellationToken),
                { MayHaveDiverged: true } => UnverifiedPrefix + context.Options.Name,
                _ => null,
            },
        };
    }

    private static ImmutableSortedDictionary<string, string> GetRecoverySettings(
        PostgresEffectiveConfiguration configuration,
        WalSource? source
    ) =>
        source?.Remote is not null && configuration.StandbyApplyDelay is { } delay
            ? configuration.RecoveryConf.SetItem("recovery_min_apply_delay", delay)
            : configuration.RecoveryConf;

    private static Dictionary<string, string> MergeWithRecoverySettings(
        SortedDictionary<string, string> parameters,
        ImmutableSortedDictionary<string, string> recovery,
        PostgresVersion version
    )
    {
        var all = new Dictionary<string, string>(parameters, StringComparer.OrdinalIgnoreCase);
        var settings = RecoveryParameters.BuildForStandby(recovery, primaryConnInfo: null, slotName: null, version);
        foreach (var (name, value) in settings)
        {
            all.TryAdd(name, value);
        }

        return all;
    }
}
