namespace HaAgent.Dcs.Etcd.Client;

/// <summary>Identifies etcd versions with known bugs that affect the leader lock.</summary>
internal static class EtcdVersions
{
    /// <summary>
    /// Returns a warning that names the gravest bug of a version; null if it has none or cannot be parsed.
    /// </summary>
    public static string? GetWarning(string version)
    {
        if (Parse(version) is not { } parsed)
        {
            return null;
        }

        var defect = parsed switch
        {
            { Major: 3, Minor: 5, Build: <= 2 } =>
                "may lose committed writes on a member that is killed under load (etcd-io/etcd#13766)",
            _ when RevokesLeasesEarly(version) => "may revoke a lease before its TTL has elapsed (etcd-io/etcd#15247)",
            _ => "may answer a read with stale data after a member has stalled (etcd-io/etcd#20418)",
        };
        var firstFixed = parsed switch
        {
            { Major: 3, Minor: 5 } => new Version(3, 5, 28),
            { Major: 3, Minor: 6 } => new Version(3, 6, 9),
            _ => new Version(3, 4, 42),
        };

        // The first fixed releases show the member list only to root.
        var recommended = new Version(firstFixed.Major, firstFixed.Minor, firstFixed.Build + 1);
        return parsed < firstFixed ? $"etcd {version} {defect}. Upgrade to {recommended} or later" : null;
    }

    /// <summary>Returns whether a deposed etcd leader of this version can revoke leases (etcd-io/etcd#15247).</summary>
    public static bool RevokesLeasesEarly(string version) =>
        Parse(version) is { } parsed
        && (parsed < new Version(3, 4, 31) || parsed is { Major: 3, Minor: 5, Build: < 13 });

    private static Version? Parse(string version) =>
        Version.TryParse(version.Split('-')[0], out var parsed) ? parsed : null;
}
