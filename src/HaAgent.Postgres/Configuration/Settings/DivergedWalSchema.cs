using HaAgent.Model.Settings;
using static HaAgent.Model.Settings.SettingTraits;
using static HaAgent.Model.Settings.SettingTypes;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>Declares the section <c>haagent.diverged_wal</c>.</summary>
internal static class DivergedWalSchema
{
    private const long DefaultSegmentSize = 16 << 20;

    public static readonly SettingSection Section = new("haagent.diverged_wal") { Traits = RejectsEmpty };

    /// <summary>
    /// Where <see href="docs/failures/failover.md#find-the-commits-that-a-failover-lost">diverged WAL is saved</see>,
    /// and <see href="docs/diagnose/troubleshooting.md#a-former-primary-has-unarchived-wal">unarchived WAL</see>. Each
    /// member uses the subdirectory <c>SCOPE-NAME-PORT</c>.
    /// </summary>
    /// <value>next to <c>data_dir</c></value>
    public static readonly Setting<string?> Directory = Section.Optional(
        "dir",
        AbsolutePath.Select(text => Path.TrimEndingDirectorySeparator(Path.GetFullPath(text))),
        CreatedDirectory
    );

    /// <summary>The limit for all saves of the member. The oldest are deleted first.</summary>
    public static readonly Setting<long> MaxSize = Section.Add(
        "max_size",
        Quantity(0, unit: "B")
            .Named("at least 16MB (units: MB, GB, TB), or 0 to save nothing")
            .Where(bytes => bytes is 0 or >= DefaultSegmentSize),
        "1GB"
    );

    /// <summary>Older saves are deleted. Move a save elsewhere to keep it.</summary>
    public static readonly Setting<TimeSpan> MaxAge = Section.Add("max_age", Duration(60, int.MaxValue), "14d");

    /// <summary>Postpones a rewind or an automatic removal until all diverged WAL is saved.</summary>
    /// <value>on, except after an unforced election in synchronous mode</value>
    public static readonly Setting<bool?> IsRequired = Section.Optional("required", Flag.OrNull());
}
