using HaAgent.Diagnostics.Members;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Members;

/// <summary>Orders members as a replication tree for the <c>topology</c> command.</summary>
internal static class MemberTree
{
    /// <summary>
    /// Returns the members in tree order, with their names indented. Members whose <c>replicatefrom</c> tags form a
    /// cycle are omitted, and so are the members that replicate from them.
    /// </summary>
    public static IEnumerable<ListedMember> Arrange(IReadOnlyList<ListedMember> members)
    {
        var root = members.FirstOrDefault(member => member.IsLeader);
        var replicas = members
            .Where(member => !member.IsLeader)
            .OrderBy(member => member.Member.Site != root?.Member.Site)
            .ThenBy(member => member.Member.Site, StringComparer.Ordinal)
            .ToList();
        var names = replicas.Select(replica => new NodeName(replica.Name)).ToHashSet();
        var childrenByParent = replicas.ToLookup(replica =>
            names.Contains(replica.Member.Tags.ReplicateFrom) ? replica.Member.Tags.ReplicateFrom : NodeName.None
        );
        var descendants = GetDescendants(NodeName.None, level: 1, childrenByParent);
        return root is null ? descendants : descendants.Prepend(root);
    }

    private static IEnumerable<ListedMember> GetDescendants(
        NodeName parent,
        int level,
        ILookup<NodeName, ListedMember> childrenByParent
    ) =>
        childrenByParent[parent]
            .SelectMany(member =>
                GetDescendants(new NodeName(member.Name), level + 1, childrenByParent)
                    .Prepend(member with { Name = new string(' ', 2 * (level - 1)) + "+ " + member.Name })
            );
}
