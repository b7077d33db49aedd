using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster.Records;

/// <summary>Parses the <c>leader</c> key, which contains the leader's name as plain text.</summary>
public static class LeaderRecord
{
    /// <summary>
    /// Parses the key. If the value is not a valid member name, the leader is <see cref="NodeName.Unreadable"/>.
    /// </summary>
    /// <returns>
    /// The parsed key. An empty value gives null, which means no leader, as in Patroni. Even so, no member can acquire
    /// the lock until the empty key is deleted.
    /// </returns>
    public static LeaderKey? Read(RecordValue key, RecordProblems problems)
    {
        if (key.Value.Length == 0)
        {
            problems.Add(key, "the value is empty, and no member can acquire the lock while the key exists");
            return null;
        }

        var name = new NodeName(key.Value);
        if (!PrintableText.IsName(key.Value))
        {
            problems.Add(key, "the value is not a member name, and no member can acquire the lock while it exists");
            name = NodeName.Unreadable;
        }

        return new(name, key.Version, key.Lease, key.FirstVersion);
    }

    /// <summary>Returns whether the key is orphaned; see <see cref="ClusterState.OrphanedLeaderVersion"/>.</summary>
    public static bool IsOrphaned(RecordValue key, IEnumerable<Member> members)
    {
        var hasName = key.Value.Length > 0 && PrintableText.IsName(key.Value);
        var owners = members.Where(member => member.LeaseId == key.Lease).Select(member => member.Name.Value).ToList();
        var hasForeignLease = owners.Count > 0 && !owners.Contains(key.Value);
        return key.Lease.IsNone || !hasName || hasForeignLease;
    }
}
