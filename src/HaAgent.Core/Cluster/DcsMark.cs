namespace HaAgent.Core.Cluster;

/// <summary>
/// A high-water mark of the DCS. The revision decreases only if the DCS loses data, so a decrease reveals a rollback.
/// </summary>
/// <param name="ClusterId">Identifies the DCS cluster; 0 if unknown.</param>
/// <param name="Revision">
/// The highest version among the keys <c>initialize</c>, <c>config</c>, <c>status</c>, <c>sync</c>, <c>history</c> and
/// <c>haagent/timelines</c>; 0 if none of them exists. The global revision of etcd is unsuitable, because other clients
/// of the same etcd advance it, and so does a restore with <c>--bump-revision</c>.
/// </param>
public readonly record struct DcsMark(ulong ClusterId, long Revision);
