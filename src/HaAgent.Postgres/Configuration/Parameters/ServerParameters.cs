using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Model.Formats;

namespace HaAgent.Postgres.Configuration.Parameters;

/// <summary>The final parameters of a server, for its configuration file and its command line.</summary>
/// <param name="Values">All parameters except the recovery settings, with invalid values removed or corrected.</param>
/// <param name="Recovery">The valid settings of <c>postgresql.recovery_conf</c>.</param>
/// <param name="DeferredValues">
/// The configured values that cannot be used yet, because a standby must not have lower limits than its primary. For
/// these parameters, <see cref="Values"/> contains the primary's higher values.
/// </param>
internal sealed record ServerParameters(
    ImmutableSortedDictionary<string, string> Values,
    ImmutableSortedDictionary<string, string> Recovery,
    ImmutableSortedDictionary<string, string> DeferredValues
)
{
    /// <summary>
    /// PostgreSQL's limit on the number of processes (<c>MAX_BACKENDS</c>) in all supported versions.
    /// </summary>
    private const long MaxBackends = 262143;

    /// <summary>
    /// The number of processes to allow for PostgreSQL's own use. With default settings, PostgreSQL reserves no more
    /// than this.
    /// </summary>
    private const long InternalProcessAllowance = 32;

    private const long DefaultSuperuserReservedConnections = 3;

    private static readonly string[] ProcessLimitParameters =
    [
        "max_connections",
        "max_worker_processes",
        "max_wal_senders",
    ];

    /// <summary>Returns a copy in which the commands that the startup process waits for are empty.</summary>
    public ServerParameters WithoutRecoveryCommands() =>
        this with
        {
            Recovery = Recovery.SetItem("restore_command", "").SetItem("recovery_end_command", ""),
        };

    /// <summary>Combines the configured parameters with the defaults and the primary's limits.</summary>
    /// <param name="configured">
    /// The parameters for the server's role, already checked against the parameter catalog.
    /// </param>
    /// <param name="rejected">The names of parameters that PostgreSQL rejected.</param>
    /// <param name="primaryLimits">The primary's limits from the control file. Empty for a primary.</param>
    /// <param name="warn">Receives a message for each value that cannot be used.</param>
    public static ServerParameters Build(
        IEnumerable<KeyValuePair<string, string>> configured,
        IEnumerable<KeyValuePair<string, string>> recovery,
        IReadOnlySet<string> rejected,
        IReadOnlyDictionary<string, long> primaryLimits,
        Action<string> warn
    )
    {
        var values = RemoveRejected(configured, rejected, warn);
        foreach (var (name, value) in ControlledParameters.Defaults)
        {
            // Controlled parameters must be equal on all members. If one was rejected, write its default, so that its
            // value cannot come from another configuration file.
            values.TryAdd(name, value);
        }

        EnforceCombinedLimits(values, warn);
        var deferred = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, primaryLimit) in primaryLimits)
        {
            if (GetInteger(values, name) < primaryLimit)
            {
                deferred[name] = values[name];
                values[name] = primaryLimit.ToString(CultureInfo.InvariantCulture);
            }
        }

        return new ServerParameters(
            values.ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase),
            RemoveRejected(recovery, rejected, warn).ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase),
            deferred.ToImmutable()
        );
    }

    /// <summary>Returns the postmaster arguments for the parameters that no configuration file may override.</summary>
    public IEnumerable<string> BuildCommandLine() =>
        Values
            .Where(pair => ControlledParameters.IsOnCommandLine(pair.Key))
            .Select(pair => $"--{pair.Key}={pair.Value}");

    private static SortedDictionary<string, string> RemoveRejected(
        IEnumerable<KeyValuePair<string, string>> parameters,
        IReadOnlySet<string> rejected,
        Action<string> warn
    )
    {
        var result = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in parameters)
        {
            if (rejected.Contains(name))
            {
                // The wording is Patroni's.
                warn($"Removing invalid parameter `{name}` from postgresql.parameters");
            }
            else
            {
                result[name] = value;
            }
        }

        return result;
    }

    /// <summary>Corrects values that are valid individually but together prevent the server from starting.</summary>
    private static void EnforceCombinedLimits(SortedDictionary<string, string> values, Action<string> warn)
    {
        var processes =
            ProcessLimitParameters.Sum(name => GetInteger(values, name))
            + InternalProcessAllowance
            + GetInteger(values, "autovacuum_max_workers")
            + GetInteger(values, "autovacuum_worker_slots");
        if (processes > MaxBackends)
        {
            var defaults = ControlledParameters.Defaults.Where(pair => ProcessLimitParameters.Contains(pair.Key));
            foreach (var (name, value) in defaults)
            {
                warn(
                    $"postgresql parameter {name}={values[name]} failed validation, defaulting to {value}: "
                        + $"{string.Join(" + ", ProcessLimitParameters)} is more than the {MaxBackends} processes that PostgreSQL can have"
                );
                values[name] = value;
            }
        }

        const string SuperuserReserved = "superuser_reserved_connections";
        const string RoleReserved = "reserved_connections";
        var reserved =
            (
                values.ContainsKey(SuperuserReserved)
                    ? GetInteger(values, SuperuserReserved)
                    : DefaultSuperuserReservedConnections
            ) + GetInteger(values, RoleReserved);
        if (reserved >= GetInteger(values, "max_connections"))
        {
            foreach (var name in new[] { SuperuserReserved, RoleReserved }.Where(values.ContainsKey))
            {
                warn(
                    $"Removing parameter={name} value={values[name]} from the config: with it {reserved} connections are reserved, and "
                        + $"max_connections={values["max_connections"]} leaves none for ordinary clients"
                );
                values.Remove(name);
            }
        }
    }

    private static long GetInteger(SortedDictionary<string, string> values, string name) =>
        ValueParsers.ParseInteger(values.GetValueOrDefault(name)) ?? 0;
}
