using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Model.Settings;

/// <summary>Declares the section <c>tags</c>.</summary>
public static class TagSchema
{
    private const int MaxJsonLength = 64 * 1024;

    // Patroni members can publish any integer.
    private static readonly SettingType<int> Priority = Quantity(long.MinValue)
        .Select(number => (int)Math.Clamp(number, int.MinValue, int.MaxValue))
        .Named("a whole number")
        .WithLintRange(0, long.MaxValue);

    /// <summary>
    /// Tags change how the cluster treats this member. If a boolean tag contradicts its priority, the boolean applies.
    /// </summary>
    public static readonly SettingSection Section = new("tags") { FindErrors = CheckSize };

    /// <summary>The member does not take part in elections.</summary>
    /// <value><c>false</c></value>
    public static readonly Setting<bool?> NoFailover = Section.Optional("nofailover", Flag.OrNull());

    /// <summary>
    /// Among candidates with the same WAL position, the highest value wins. 0 means <c>nofailover</c>.
    /// </summary>
    public static readonly Setting<int> FailoverPriority = Section.Add("failover_priority", Priority, 1);

    /// <summary>
    /// The member is never a synchronous standby, so it cannot take over automatically in synchronous mode.
    /// </summary>
    /// <value><c>false</c></value>
    public static readonly Setting<bool?> NoSync = Section.Optional("nosync", Flag.OrNull());

    /// <summary>Members with a higher value are chosen first as synchronous standbys. 0 means <c>nosync</c>.</summary>
    public static readonly Setting<int> SyncPriority = Section.Add("sync_priority", Priority, 1);

    /// <summary>The member fails the health checks for replicas, so load balancers send it no reads.</summary>
    public static readonly Setting<bool> NoLoadBalance = Section.Add("noloadbalance", Flag, false);

    /// <summary>
    /// New replicas copy this member instead of the leader, if it streams and lags by less than <c>wal_keep_size</c>.
    /// </summary>
    public static readonly Setting<bool> CloneFrom = Section.Add("clonefrom", Flag, false);

    /// <summary>The member from which this one streams instead of from the leader.</summary>
    public static readonly Setting<string?> ReplicateFrom = Section.Optional("replicatefrom", Text, FalsyIsUnset);

    /// <summary>The member does not stream, and gets its WAL only through <c>restore_command</c>.</summary>
    public static readonly Setting<bool> NoStream = Section.Add("nostream", Flag, false);

    /// <summary>
    /// Any other tag is only published, and <see href="docs/reference/rest-api.md#health-checks">health checks</see>
    /// can select members by it.
    /// </summary>
    public static readonly Setting Custom = Section.Optional("<name>", Anything);

    /// <summary>The keys of the tags that can contradict each other.</summary>
    public static readonly (string Flag, string Priority)[] Pairs =
    [
        (NoFailover.Key, FailoverPriority.Key),
        (NoSync.Key, SyncPriority.Key),
    ];

    private static IEnumerable<ConfigurationException> CheckSize(SettingValues tags) =>
        tags.Content is JsonObject all && JsonText.Compact(all).Length > MaxJsonLength
            ? [new(tags.Path, null, "must be smaller than 64 kB, because they are published in the member key.")]
            : [];
}
