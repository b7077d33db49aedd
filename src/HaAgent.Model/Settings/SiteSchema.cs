namespace HaAgent.Model.Settings;

/// <summary>Declares the dynamic settings for several data centers.</summary>
public static class SiteSchema
{
    /// <summary>See <see href="docs/operate/sites.md">Several data centers</see>.</summary>
    public static readonly SettingSection Section = new("", SettingScope.Dynamic, "Sites");

    /// <summary>Written by <c>switchover-cluster</c> to both clusters, to identify an unfinished switch.</summary>
    public static readonly Setting<string?> SwitchId = Section.Optional("haagent.cluster_switch", SettingTypes.Scalar);
}
