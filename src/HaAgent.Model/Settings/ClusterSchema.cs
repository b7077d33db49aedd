using System.Collections.Immutable;

namespace HaAgent.Model.Settings;

/// <summary>
/// The sections that the HA loop's decisions depend on. They include the whole dynamic configuration.
/// </summary>
public static class ClusterSchema
{
    public static readonly ImmutableArray<SettingSection> Sections =
    [
        TimingSchema.Section,
        FailoverSchema.Section,
        SyncSchema.Section,
        SlotSchema.Section,
        StandbySchema.Section,
        .. ServerSchema.Sections,
        ControlledParameterSchema.Section,
        ReplicaSchema.Section,
        ScriptSchema.Section,
        ScriptSchema.LocalSection,
        TagSchema.Section,
        SilenceSchema.Section,
        BackupScheduleSchema.Section,
        ArchiveSchema.Section,
        ManagedKeys.Section,
    ];

    /// <summary>The schema of the document in the DCS, and of <c>bootstrap.dcs</c>.</summary>
    public static readonly SettingSchema Dynamic = SettingSchema.Compose(SettingScope.Dynamic, Sections);
}
