using HaAgent.Dcs.Contracts;

namespace HaAgent.Dcs.Records;

/// <summary>Finds the clusters of a DCS namespace from the names of its keys.</summary>
internal static class NamespaceParser
{
    /// <param name="paths">The key names relative to the namespace, such as <c>demo/members/a</c>.</param>
    public static NamespaceListing Parse(IEnumerable<string> paths) =>
        new([
            .. paths
                .Select(Split)
                .Where(key => key.Scope.Length > 0)
                .GroupBy(key => key.Scope, key => key.Name, StringComparer.Ordinal)
                .OrderBy(keys => keys.Key, StringComparer.Ordinal)
                .Select(keys => new NamespaceCluster(keys.Key, [.. GetMembers(keys)], keys.Contains(DcsKeys.Leader))),
        ]);

    /// <summary>Splits a path from its end, because a scope may contain slashes.</summary>
    /// <returns>An empty scope if the key does not identify a cluster.</returns>
    private static (string Scope, string Name) Split(string path) =>
        path.Split('/') switch
        {
            [_, .., "optime", DcsKeys.Leader] => ("", ""),
            [.. var scope, "members", { Length: > 0 } member] when scope.Length > 0 => (
                string.Join('/', scope),
                DcsKeys.MembersPrefix + member
            ),
            [.. var scope, (DcsKeys.Leader or DcsKeys.Config or DcsKeys.Initialize) and var name] => (
                string.Join('/', scope),
                name
            ),
            _ => ("", ""),
        };

    private static IEnumerable<string> GetMembers(IEnumerable<string> keyNames) =>
        keyNames
            .Where(name => name.StartsWith(DcsKeys.MembersPrefix, StringComparison.Ordinal))
            .Select(name => name[DcsKeys.MembersPrefix.Length..])
            .Order(StringComparer.Ordinal);
}
