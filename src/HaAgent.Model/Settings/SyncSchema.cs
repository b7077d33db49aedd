using HaAgent.Model.Formats;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Model.Settings;

/// <summary>Declares the settings of synchronous replication.</summary>
public static class SyncSchema
{
    private static readonly SettingType<SyncMode> ModeType = new(
        Create("a boolean or quorum", SettingKind.Text, SyncSettings.ReadMode)
    )
    {
        Choices = ["off", "on", "quorum"],
        Lint = node =>
            SyncSettings.ReadMode(node) is null ? "didn't pass validation: invalid value for synchronous_mode" : null,
    };

    /// <summary>See <see href="docs/failures/synchronous-replication.md">Synchronous replication</see>.</summary>
    public static readonly SettingSection Section = new("", SettingScope.Dynamic, "Synchronous replication");

    /// <summary>
    /// Commits wait for standbys, and only such a standby is promoted automatically. A
    /// <see href="docs/failures/synchronous-replication.md#the-mode-of-a-new-cluster">new cluster</see> gets
    /// <c>true</c>. See the
    /// <see href="docs/failures/guarantees.md">guarantees and their exceptions</see>.
    /// </summary>
    public static readonly Setting<SyncMode> Mode = Section.Add("synchronous_mode", ModeType, "off", Critical);

    /// <summary>Commits also wait while no standby is available.</summary>
    public static readonly Setting<bool> Strict = Section.Add("synchronous_mode_strict", Flag, false, Critical);

    /// <summary>
    /// Consumers of failover slots
    /// <see href="docs/failures/replication-slots.md#keep-a-consumer-from-getting-ahead-of-the-standbys">wait for the
    /// synchronous standbys</see>. Needs PostgreSQL 17, <c>synchronous_mode</c> and <c>use_slots</c>.
    /// </summary>
    public static readonly Setting<bool> ManageSlots = Section.Add(SyncSettings.ManageSlotsKey, Flag, false);

    /// <summary>The <see href="docs/failures/sites.md">sites</see> in which synchronous standbys are chosen.</summary>
    public static readonly Setting<CrossSiteMode> CrossSite = Section.Add(
        "synchronous_cross_site",
        Choice(
            ("any", CrossSiteMode.Any),
            ("prefer_local", CrossSiteMode.PreferLocal),
            ("prefer_remote", CrossSiteMode.PreferRemote),
            ("local_only", CrossSiteMode.LocalOnly),
            ("remote_only", CrossSiteMode.RemoteOnly),
            ("balanced", CrossSiteMode.Balanced)
        ),
        "any",
        Critical
    );

    /// <summary>The number of standbys that a commit waits for.</summary>
    public static readonly Setting<int> NodeCount = Section.Add(
        "synchronous_node_count",
        Integer(1, ControlledParameterSchema.MaxBackends).TooLowIf(node => ValueParsers.ParseInteger(node) == 0),
        1,
        Critical
    );

    /// <summary>A standby that lags further is not chosen, or is replaced. -1 and 0 mean no limit.</summary>
    public static readonly Setting<long> MaximumLag = Section.Add("maximum_lag_on_syncnode", Bytes(-1), -1);
}
