using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Members;

/// <summary>
/// Looks up members in the <c>/sync</c> key. A voter is a standby that the key lists as synchronous. If the key is
/// inactive (synchronous mode is off), no member matches. Names are compared case-insensitively, as in
/// <c>synchronous_standby_names</c>.
/// </summary>
internal static class SyncKeyLookup
{
    public static bool IsVoter(SyncState sync, NodeName name) =>
        sync.IsActive && sync.Voters.Contains(name.Value, StringComparer.OrdinalIgnoreCase);

    public static bool IsLeaderOrVoter(SyncState sync, string name) =>
        sync.IsActive
        && (
            string.Equals(sync.Leader.Value, name, StringComparison.OrdinalIgnoreCase)
            || IsVoter(sync, new NodeName(name))
        );
}
