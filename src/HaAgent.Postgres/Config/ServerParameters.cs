using System.Collections.Immutable;
using System.Globalization;

namespace HaAgent.Postgres.Config;

/// <summary>The parameters that one server gets, in its file and on its command line.</summary>
/// <param name="Values">All of them, as this server takes them; without recovery settings.</param>
/// <param name="Recovery"><c>postgresql.recovery_conf</c>, likewise.</param>
/// <param name="Wanted">
/// The configured values of those parameters that a standby must not have lower than its primary, and that are higher in <paramref
/// name="Values"/> only for that reason.
/// </param>
internal sealed record ServerParameters(
    ImmutableSortedDictionary<string, string> Values,
    ImmutableSortedDictionary<string, string> Recovery,
    ImmutableSortedDictionary<string, string> Wanted
)
{
    /// <summary>No server can have more processes than this (<c>MAX_BACKENDS</c>, in all supported versions).</summary>
    private const long MostProcesses = 262143;

    /// <summary>Of a version that has them and is not told otherwise; some more than there are.</summary>
    private const long ProcessesOfItsOwn = 32;

    /// <summary>PostgreSQL's own <c>superuser_reserved_connections</c>.</summary>
    private const long ReservedByDefault = 3;

    private static readonly string[] CountProcesses = ["max_connections", "max_worker_processes", "max_wal_senders"];

    /// <param name="configured">For the role, in the server's own spelling where the catalogue knows it.</param>
    /// <param name="refused">Names that the server has objected to.</param>
    /// <param name="floors">The primary's limits from the control file; empty for a primary.</param>
    /// <param name="warn">Told what happens to a value that cannot be used.</param>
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
            values.TryAdd(name, value); // refused: use the cluster's default, not the value of some other file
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

        return new(
            values.ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase),
            WithoutRefused(recovery, refused, warn).ToImmutableSortedDictionary(StringComparer.OrdinalIgnoreCase),
            wanted.ToImmutable()
        );
    }

    /// <summary>What each server must be started with, whatever other files say.</summary>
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

    /// <summary>Each value may be valid, but a server with all of them together does not start.</summary>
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
