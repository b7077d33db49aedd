using System.Text.Json.Nodes;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Members;

/// <summary>The dynamic settings that affect the behavior of <c>haagentctl</c> itself.</summary>
internal sealed class ClusterConfig
{
    private const int DefaultLoopWaitSeconds = 10;
    private const int MaxLoopWaitSeconds = 3600;

    private readonly ClusterState _cluster;
    private readonly CheckedConfig _validated;
    private readonly JsonObject _config;

    private ClusterConfig(ClusterState cluster)
    {
        _cluster = cluster;
        _validated = CheckedConfig.Validate(cluster.Config?.Parse() ?? []);
        _config = _validated.Document;
        var modes = ClusterModes.Read(_config);
        Modes = modes with
        {
            IsPaused = HasInvalidPause ? cluster.Members.Any(member => member.Pause) : modes.IsPaused,
            IsSynchronous = IsInvalid("synchronous_mode") ? cluster.Sync.IsActive : modes.IsSynchronous,
            IsStandbyCluster = IsInvalid("standby_cluster")
                ? cluster.LeaderMember?.Role == PostgresRole.StandbyLeader
                : modes.IsStandbyCluster,
        };
    }

    /// <summary>Whether the stored <c>pause</c> setting has an invalid value.</summary>
    public bool HasInvalidPause => IsInvalid("pause");

    /// <summary>
    /// The modes of the cluster. That of an invalid setting is derived from the members' keys, because only the
    /// members know the last valid value.
    /// </summary>
    public ClusterModes Modes { get; }

    /// <summary><c>loop_wait</c>, limited to a range from which timeouts can be derived.</summary>
    public int LoopWaitSeconds
    {
        get
        {
            var seconds = ValueParsers.ParseInteger(_config["loop_wait"], "s") ?? DefaultLoopWaitSeconds;
            return (int)Math.Clamp(seconds, 1, MaxLoopWaitSeconds);
        }
    }

    /// <summary>The settings as an agent would parse them; null if an agent would reject them.</summary>
    public HaSettings? Settings
    {
        get
        {
            var local = new LocalSettings(Postgresql: null, Tags: null, HasBootstrap: false);
            return HaSettingsReader.Read(_config, local) is HaSettingsResult.Accepted accepted
                ? accepted.Settings
                : null;
        }
    }

    public static ClusterConfig From(ClusterState cluster) => new(cluster);

    /// <summary>
    /// Returns one message for each invalid setting. This includes the settings that members have reported as invalid
    /// after checking them against their server's <c>pg_settings</c>.
    /// </summary>
    public IEnumerable<string> DescribeInvalidSettings() =>
        _validated
            .Invalid.Select(setting => setting.Message)
            .Union(_cluster.Members.SelectMany(GetInvalidSettingsReportedBy));

    /// <summary>
    /// Returns whether the leader uses the configured failover profile or short timing, and why not; null if none is
    /// configured.
    /// </summary>
    public string? DescribeShortTiming()
    {
        var settings = Settings;
        if (settings?.ShortTiming is not { } timing)
        {
            return null;
        }

        var configured = TimingStatus.DescribeConfigured(settings);
        if (FindShortTimingObstacle(timing) is { } obstacle)
        {
            return $"{configured} is not in force, because {obstacle}";
        }

        return settings.Profile.Timing is null
            ? $"{configured} is in force"
            : $"{configured} is in force ({TimingStatus.DescribeValues(timing, settings.IsFailsafeConfigured)})";
    }

    private string? FindShortTimingObstacle(Timing timing)
    {
        if (_cluster.Members.FirstOrDefault(member => !member.RunsHaAgent) is { } unsupported)
        {
            return TimingStatus.DescribeBlockingMember(unsupported.Name, isRegistered: true);
        }

        // Only the agents remember a member that has left.
        var absent = _cluster.Members.Select(GetBlockerReportedBy).FirstOrDefault(name => !name.IsNone);
        if (!absent.IsNone)
        {
            return TimingStatus.DescribeBlockingMember(absent, isRegistered: false);
        }

        if (_cluster.LeaderMember is not { } leader)
        {
            return _cluster.Members.Any(member => member.ShortTtl == timing.Ttl) ? null : "the cluster has no leader";
        }

        return leader.ShortTtl == timing.Ttl ? null : $"the leader {leader.Name} does not use it yet";
    }

    private static NodeName GetBlockerReportedBy(Member member) =>
        member.ParseRecord().GetText("haagent", "short_ttl_blocked_by") is { } name && PrintableText.IsName(name)
            ? new NodeName(name)
            : default;

    private static IEnumerable<string> GetInvalidSettingsReportedBy(Member member) =>
        member.ParseRecord().GetTexts("haagent", "invalid_settings").Where(line => PrintableText.IsPrintable(line));

    private bool IsInvalid(string name) => _validated.Invalid.Any(setting => setting.Path[0] == name);
}
