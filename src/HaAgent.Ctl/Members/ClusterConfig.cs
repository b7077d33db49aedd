using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using HaAgent.Ctl.Editing;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Members;

/// <summary>The few dynamic settings that the client's own behaviour depends on.</summary>
internal sealed class ClusterConfig
{
    private readonly ClusterState _cluster;
    private readonly CheckedConfig _checked;
    private readonly JsonObject _config;

    private ClusterConfig(ClusterState cluster)
    {
        _cluster = cluster;
        _checked = CheckedConfig.Of(cluster.Config is { } stored ? StoredConfig.Parse(stored) : []);
        _config = _checked.Document;
    }

    public bool HasInvalidPause => IsInvalid("pause");

    /// <summary>If the setting is invalid, only the members know its last good value.</summary>
    public bool IsPaused =>
        HasInvalidPause ? _cluster.Members.Any(member => member.Pause) : ValueParsers.Bool(_config["pause"]) == true;

    public int LoopWaitSeconds => (int)Math.Clamp(ValueParsers.Integer(_config["loop_wait"], "s") ?? 10, 1, 3600);

    public bool IsQuorumMode =>
        string.Equals(ValueParsers.Text(_config["synchronous_mode"]), "quorum", StringComparison.OrdinalIgnoreCase);

    public bool IsSynchronousMode =>
        IsInvalid("synchronous_mode")
            ? _cluster.Sync.IsActive
            : IsQuorumMode || ValueParsers.Bool(_config["synchronous_mode"]) == true;

    public bool IsStandbyCluster =>
        IsInvalid("standby_cluster")
            ? _cluster.LeaderMember?.Role == "standby_leader"
            : StandbyCluster.In(_config) is not null;

    /// <summary>The settings as an agent reads them; null if an agent would reject them.</summary>
    public HaSettings? Settings =>
        (HaSettingsReader.Read(_config, new(null, null, HasBootstrap: false)) as HaSettingsReading.Accepted)?.Settings;

    public static ClusterConfig Of(ClusterState cluster) => new(cluster);

    /// <summary>One line for each invalid setting. Members add those that only a server's catalog rules out.</summary>
    public IEnumerable<string> DescribeInvalidSettings() =>
        _checked.Invalid.Select(setting => setting.Message).Union(_cluster.Members.SelectMany(ReportedBy));

    private static IEnumerable<string> ReportedBy(Member member)
    {
        var reported = (StoredJson.Object(member.Raw)["haagent"] as JsonObject)?["invalid_settings"] as JsonArray;
        return ValueParsers.List(reported).Where(line => PrintableText.IsPrintable(line));
    }

    private bool IsInvalid(string name) => _checked.Invalid.Any(setting => setting.Path[0] == name);
}
