using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Records;

/// <summary>
/// The names of a cluster's keys in the DCS. A name is relative to the prefix <c>/namespace/scope/</c>, and a path
/// includes the prefix.
/// </summary>
public sealed class DcsKeys
{
    internal const string Initialize = "initialize";
    internal const string Config = "config";
    internal const string Leader = "leader";
    internal const string MembersPrefix = "members/";
    internal const string Failover = "failover";
    internal const string Sync = "sync";
    internal const string History = "history";
    internal const string Status = "status";
    internal const string Failsafe = "failsafe";

    /// <summary>
    /// The key that records the reserved timeline IDs. Keys below <c>haagent/</c> are used only by HaAgent, and Patroni
    /// ignores them.
    /// </summary>
    internal const string Timelines = "haagent/timelines";

    internal const string RecreatedSlots = "haagent/recreated_slots";

    internal const string VoluntaryFailover = "haagent/voluntary_failover";

    internal const string PoolerPause = "haagent/pooler_pause";
    internal const string Operation = "haagent/operation";
    internal const string LastingState = "haagent/state";
    internal const string Backup = "haagent/backup";
    internal const string Challenge = "haagent/challenge";
    internal const string Deposed = "haagent/deposed";
    internal const string Recovery = "haagent/recovery";
    internal const string Renewal = "haagent/renewal";

    /// <summary>Creates the key names for the cluster <paramref name="scope"/>.</summary>
    /// <param name="namespace">
    /// Surrounding slashes are ignored: <c>service</c> and <c>/service/</c> are equivalent.
    /// </param>
    public DcsKeys(string @namespace, string scope)
    {
        NamespacePrefix = ToPrefix(@namespace);
        Prefix = ToPrefix($"{@namespace}/{scope}");

        static string ToPrefix(string path) =>
            "/" + string.Concat(path.Split('/', StringSplitOptions.RemoveEmptyEntries).Select(part => part + "/"));
    }

    /// <summary>The common prefix of the keys of all clusters in the namespace. It ends with a slash.</summary>
    public string NamespacePrefix { get; }

    /// <summary>The common prefix of all keys of the cluster. It ends with a slash.</summary>
    public string Prefix { get; }

    public string LeaderPath => Prefix + Leader;

    public string GetMemberPath(NodeName name) => Prefix + GetMemberKeyName(name);

    public string GetPath(DcsRecord record) => Prefix + GetName(record);

    internal static string GetMemberKeyName(NodeName name) => MembersPrefix + name.Value;

    internal static string GetName(DcsRecord record) =>
        record switch
        {
            DcsRecord.Initialize => Initialize,
            DcsRecord.Config => Config,
            DcsRecord.Failover => Failover,
            DcsRecord.Sync => Sync,
            DcsRecord.History => History,
            DcsRecord.Status => Status,
            DcsRecord.RecreatedSlots => RecreatedSlots,
            DcsRecord.Failsafe => Failsafe,
            DcsRecord.Timelines => Timelines,
            DcsRecord.VoluntaryFailover => VoluntaryFailover,
            DcsRecord.PoolerPause => PoolerPause,
            DcsRecord.Operation => Operation,
            DcsRecord.LastingState => LastingState,
            DcsRecord.Backup => Backup,
            DcsRecord.Challenge => Challenge,
            DcsRecord.Deposed => Deposed,
            DcsRecord.Recovery => Recovery,
            DcsRecord.Leader => Leader,
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    /// <summary>
    /// Returns the record that has this key name, or null if there is none. This is the inverse of
    /// <see cref="GetName"/>.
    /// </summary>
    internal static DcsRecord? FindRecord(string name) =>
        Enum.GetValues<DcsRecord>().Where(record => GetName(record) == name).Cast<DcsRecord?>().FirstOrDefault();

    /// <summary>
    /// Extracts the member name from a key named <c>members/NAME</c>. Keys at deeper levels do not match.
    /// </summary>
    internal static bool TryParseMemberKey(string name, out NodeName member)
    {
        member = NodeName.None;
        if (
            !name.StartsWith(MembersPrefix, StringComparison.Ordinal)
            || name.Length == MembersPrefix.Length
            || name.IndexOf('/', MembersPrefix.Length) >= 0
        )
        {
            return false;
        }

        member = new NodeName(name[MembersPrefix.Length..]);
        return true;
    }

    /// <summary>
    /// Whether the revision of this key counts toward <see cref="DcsMark.Version"/>, which is used to detect that the
    /// DCS has lost data.
    /// </summary>
    internal static bool IsPartOfMark(string name) =>
        name is Initialize or Config or Status or Sync or History or Timelines;

    /// <summary>Returns the kind of notification that a change to this key raises.</summary>
    internal static DcsChange GetChangeKind(string name) =>
        name switch
        {
            Leader => DcsChange.Leader,
            Failover => DcsChange.Failover,
            Config => DcsChange.Config,
            Status => DcsChange.Status,
            _ => TryParseMemberKey(name, out _) ? DcsChange.Members : DcsChange.Other,
        };
}
