using System.Collections.Immutable;
using System.Globalization;

namespace HaAgent.Postgres.Config;

/// <summary>The final parameters of a server, for its configuration file and its command line.</summary>
/// <param name="Values">All parameters except the recovery settings, with invalid values removed or corrected.</param>
/// <param name="Recovery">The valid settings of <c>postgresql.recovery_conf</c>.</param>
/// <param name="Wanted">
/// The configured values that cannot be used yet, because a standby must not have lower limits than its primary.
/// <see cref="Values"/> contains the primary's higher values instead.
/// </param>
internal sealed record ServerParameters(
    ImmutableSortedDictionary<string, string> Values,
    ImmutableSortedDictionary<string, string> Recovery,
    ImmutableSortedDictionary<string, string> Wanted
)
{
    /// <summary>
    /// PostgreSQL's limit on the number of processes (<c>MAX_BACKENDS</c>) in all supported versions.
    /// </summary>
    private const long MostProcesses = 262143;

    /// <summary>An upper estimate of the processes that PostgreSQL reserves for itself with default settings.</summary>
    private const long ProcessesOfItsOwn = 32;

    private const long ReservedByDefault = 3;

    private static readonly string[] CountProcesses = ["max_connections", "max_worker_processes", "max_wal_senders"];

    /// <summary>Combines the configured parameters with the defaults and the primary's limits.</summary>
    /// <param name="configured">
    /// The parameters for the server's role, already checked against the parameter catalog.
    /// </param>
    /// <param name="refused">The names of parameters that PostgreSQL rejected.</param>
    /// <param name="floors">The primary's limits from the control file. Empty for a primary.</param>
    /// <param name="warn">Receives a message for each value that cannot be used.</param>
    public static ServerParameters Of(
        IEnumerable<KeyValuePair<string, string>> configured,
        IEnumerable<KeyValuePair<string, string>> recovery,
        IReadOnlySet<string> refused,
        IReadOnlyDictionary<string, long> floors,
        Action<string> warn
    )
    {
        var values = WithoutRefused(configured, refused, warn);
        foreach (var (name, value) in ControlledParameters.Defaults)
        {
            // Replace a rejected value with the cluster's default, so that no other file determines it.
            values.TryAdd(name, value);
        }

        KeepToWhatAServerCanHave(values, warn);
        var wanted = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, floor) in floors)
        {
            if (Number(values, name) < floor)
            {
                wanted[name] = values[name];
                values[name] = floor.ToString(CultureInfo.InvariantCulture);
            }
        }

        return new ServerParameters(
            values.ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase),
            WithoutRefused(recovery, refused, warn).ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase),
            wanted.ToImmutable()
        );
    }

    /// <summary>
    /// Returns the parameters that are passed as arguments, so that no configuration file can override them.
    /// </summary>
    public IEnumerable<string> CommandLine() =>
        Values
            .Where(pair => ControlledParameters.IsOnCommandLine(pair.Key))
            .Select(pair => $"--{pair.Key}={pair.Value}");

    private static SortedDictionary<string, string> WithoutRefused(
        IEnumerable<KeyValuePair<string, string>> parameters,
        IReadOnlySet<string> refused,
        Action<string> warn
    )
    {
        var result = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var (name, value) in parameters)
        {
            if (refused.Contains(name))
            {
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
    private static void KeepToWhatAServerCanHave(SortedDictionary<string, string> values, Action<string> warn)
    {
        var processes =
            CountProcesses.Sum(name => Number(values, name))
            + ProcessesOfItsOwn
            + Number(values, "autovacuum_max_workers")
            + Number(values, "autovacuum_worker_slots");
        if (processes > MostProcesses)
        {
            foreach (
                var (name, value) in ControlledParameters.Defaults.Where(pair => CountProcesses.Contains(pair.Key))
            )
            {
                warn(
                    $"postgresql parameter {name}={values[name]} failed validation, defaulting to {value}: "
                        + $"{string.Join(" + ", CountProcesses)} is more than the {MostProcesses} processes that PostgreSQL can have"
                );
                values[name] = value;
            }
        }

        const string ForSuperusers = "superuser_reserved_connections";
        const string ForOthers = "reserved_connections";
        var reserved =
            (values.ContainsKey(ForSuperusers) ? Number(values, ForSuperusers) : ReservedByDefault)
            + Number(values, ForOthers);
        if (reserved >= Number(values, "max_connections"))
        {
            foreach (var name in new[] { ForSuperusers, ForOthers }.Where(values.ContainsKey))
            {
                warn(
                    $"Removing parameter={name} value={values[name]} from the config: with it {reserved} connections are reserved, and "
                        + $"max_connections={values["max_connections"]} leaves none to others"
                );
                values.Remove(name);
            }
        }
    }

    private static long Number(SortedDictionary<string, string> values, string name) =>
        Core.Settings.ValueParsers.Integer(values.GetValueOrDefault(name)) ?? 0;
}
