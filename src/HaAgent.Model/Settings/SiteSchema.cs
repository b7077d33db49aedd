using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Model.Settings;

/// <summary>Declares the dynamic settings for several data centers.</summary>
public static class SiteSchema
{
    /// <summary>See <see href="docs/operate/sites.md">Several data centers</see>.</summary>
    public static readonly SettingSection Section = new("", SettingScope.Dynamic, "Sites");

    /// <summary>The number of voting DCS servers in the site <c>&lt;name&gt;</c>. Only forecasts use it.</summary>
    public static readonly Setting<int> DcsServers = Section.Add(
        "haagent.dcs_sites.<name>",
        SettingTypes.Integer(0, 99),
        0
    );

    /// <summary>Written by <c>switchover-cluster</c> to both clusters, to identify an unfinished switch.</summary>
    public static readonly Setting<string?> SwitchId = Section.Optional("haagent.cluster_switch", SettingTypes.Scalar);

    internal static ImmutableDictionary<string, int> ReadDcsSites(JsonObject document)
    {
        var sites = DcsServers.ParentIn(document);
        return sites
            .Keys.Where(site => DcsServers.ReadOrDefault(sites, site) > 0)
            .ToImmutableDictionary(site => site, site => DcsServers.ReadOrDefault(sites, site));
    }
}
