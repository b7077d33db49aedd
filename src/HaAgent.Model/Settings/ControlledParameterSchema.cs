using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Model.Settings;

/// <summary>
/// Declares the PostgreSQL parameters that must be equal on all members. Each is read as its text in
/// <c>postgresql.conf</c>.
/// </summary>
public static class ControlledParameterSchema
{
    /// <summary>PostgreSQL's <c>MAX_BACKENDS</c>.</summary>
    internal const int MaxBackends = 262_143;

    private const int MegabytesPerSegment = 16;
    private const string DefaultWalKeepSize = "128MB";

    private static readonly SettingType<string> OnOrOff = Flag.Select(isOn => isOn ? "on" : "off").WithoutLint();

    /// <summary>
    /// These parameters
    /// <see href="docs/configure/postgresql-parameters.md#parameters-that-must-be-equal-on-all-members">must be equal
    /// on all members</see>, so the agent ignores them in the local file.
    /// </summary>
    public static readonly SettingSection Section = new(
        "postgresql.parameters",
        SettingScope.Dynamic,
        "Cluster-wide PostgreSQL parameters"
    )
    {
        Traits = ServerParameter,
    };

    /// <summary>Logical slots require <c>logical</c> before PostgreSQL 19.</summary>
    public static readonly Setting WalLevel = Section.Add(
        "wal_level",
        Choice(("replica hot_standby", "replica"), ("logical", "logical"))
            .TooLowIf(node => ValueParsers.GetText(node)?.ToLowerInvariant() is "minimal" or "archive")
            .WithoutLint(),
        "replica"
    );

    /// <summary>The agent must be able to query its replica.</summary>
    public static readonly Setting HotStandby = Section.Add(
        "hot_standby",
        OnOrOff.Named("on").Where(text => text == "on").TooLowIf(node => ValueParsers.ParseBool(node) == false),
        "on"
    );

    /// <summary>The number of client connections.</summary>
    public static readonly Setting MaxConnections = Section.Add("max_connections", AtLeast(25, serverMin: 1), 100);

    /// <summary>
    /// The number of replication connections. Keep it at least three above the number of streaming clients.
    /// </summary>
    public static readonly Setting MaxWalSenders = Section.Add("max_wal_senders", AtLeast(3), 10);

    /// <summary>The number of replication slots.</summary>
    public static readonly Setting MaxSlots = Section.Add("max_replication_slots", AtLeast(4), 10);

    /// <summary>The number of prepared transactions.</summary>
    public static readonly Setting MaxPrepared = Section.Add("max_prepared_transactions", AtLeast(0), 0);

    /// <summary>The size of the lock table, per connection.</summary>
    public static readonly Setting MaxLocks = Section.Add(
        "max_locks_per_transaction",
        AtLeast(32, serverMin: 10, max: int.MaxValue),
        64
    );

    /// <summary>The number of background workers.</summary>
    public static readonly Setting MaxWorkers = Section.Add("max_worker_processes", AtLeast(2), 8);

    /// <summary>Records the time of each commit.</summary>
    public static readonly Setting TrackCommitTimestamp = Section.Add("track_commit_timestamp", OnOrOff, "off");

    /// <summary><c>pg_rewind</c> requires this or data checksums.</summary>
    public static readonly Setting WalLogHints = Section.Add("wal_log_hints", OnOrOff, "on");

    /// <summary>The WAL that each server keeps regardless of slots.</summary>
    public static readonly Setting WalKeepSize = Section.Add(
        "wal_keep_size",
        Scalar
            .Named("a size from 16MB to 2147483647MB")
            .Where(text => ValueParsers.ParseInteger(text, "MB") is >= MegabytesPerSegment and <= int.MaxValue)
            .TooLowIf(node => ValueParsers.ParseInteger(node, "MB") is >= 0 and < MegabytesPerSegment),
        DefaultWalKeepSize
    );

    /// <summary>The older form of <c>wal_keep_size</c>, with 16MB for each segment.</summary>
    public static readonly Setting WalKeepSegments = Section.Optional(
        "wal_keep_segments",
        Integer(1, int.MaxValue / MegabytesPerSegment)
            .Select(count => $"{count * MegabytesPerSegment}MB")
            .TooLowIf(node => ValueParsers.ParseInteger(node) == 0)
            .WithoutLint()
    );

    /// <summary>Returns the <c>wal_keep_size</c> of a dynamic configuration, or its default.</summary>
    internal static ByteCount ReadWalKeepSize(JsonObject document)
    {
        var parameters = (document["postgresql"] as JsonObject)?["parameters"] as JsonObject ?? [];
        var size = Read(WalKeepSize) ?? Read(WalKeepSegments) ?? DefaultWalKeepSize;
        return ByteCount.FromMebibytes(ValueParsers.ParseInteger(size, "MB") ?? 0);

        string? Read(Setting setting) => parameters[setting.Key] is { } value ? setting.Parse(value) as string : null;
    }

    /// <param name="serverMin">The lowest value that PostgreSQL accepts. Anything below it is malformed.</param>
    private static SettingType<string> AtLeast(int min, int serverMin = 0, int max = MaxBackends) =>
        Integer(min, max)
            .Select(number => number.ToString(CultureInfo.InvariantCulture))
            .TooLowIf(node => ValueParsers.ParseInteger(node) is { } number && number >= serverMin && number < min)
            .WithLintRange(serverMin, max);
}
