using HaAgent.Core.Rules.Slots;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>Finds the logical slots for which a switchover would be refused. The functions are pure.</summary>
internal static class SlotFindings
{
    public static IEnumerable<Finding> Find(ClusterSurvey survey) =>
        from slot in SlotsInUse.FindUncopied(survey.Cluster, GetCandidates(survey.Cluster, site: null))
        let remedy = survey.Settings.UseSlots ? "Make" : "Turn on use_slots, and make"
        select FindingCatalog.SlotNotPermanent.Warning(
            $"a leader change would lose the logical slot {slot.Name}, which is in use",
            $"{remedy} the slot permanent, which restarts each replica once. Until then, a switchover needs --allow-slot-loss.",
            survey.GetCommands(NodeName.None).SetSetting($"slots.{slot.Name}", SlotsInUse.FormatEntry(slot))
        );

    /// <summary>Returns the members whose tags let them take over in a switchover.</summary>
    /// <param name="site">The site of the candidates; null for any.</param>
    public static IEnumerable<NodeName> GetCandidates(ClusterState cluster, string? site) =>
        from member in cluster.Members
        where member.Name != cluster.LeaderName && !member.Tags.NoFailover && (site is null || member.Site == site)
        select member.Name;
}
