using System.Text.Json.Nodes;
using HaAgent.Ctl.Output;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Members;

/// <summary>The condition of a cluster, worst first.</summary>
internal enum OverviewStatus
{
    Down,
    Stopped,
    Critical,
    Warning,
    Healthy,
}

/// <summary>Summarizes a cluster in one line, from its keys alone.</summary>
internal sealed class ClusterOverview
{
    private const int MaxProblemLength = 100;
    private const int BytesToMebibytesShift = 20;

    public static readonly Column[] Columns =
    [
        new("Cluster"),
        new("Status"),
        new("Leader"),
        new("Members", AlignRight: true),
        new("Streaming", AlignRight: true),
        new("Lag", AlignRight: true),
        new("Problem"),
    ];

    private readonly string _name;
    private readonly string _problem;
    private readonly ClusterState _cluster;
    private readonly ClusterConfig _config;
    private readonly List<ListedMember> _members;

    public ClusterOverview(string name, ClusterState cluster)
    {
        _name = name;
        _cluster = cluster;
        _config = ClusterConfig.From(cluster);
        _members = [.. cluster.Members.Select(member => new ListedMember(member, cluster, _config.Modes))];
        var (status, problem) = Assess();
        Status = status;
        _problem = problem;
    }

    public OverviewStatus Status { get; }

    private IEnumerable<ListedMember> Replicas => _members.Where(member => !member.IsLeader);

    /// <summary>Returns one cell for each of the <see cref="Columns"/>.</summary>
    public JsonNode?[] ToCells() =>
        [
            PrintableText.Escape(_name),
            Status.ToString().ToLowerInvariant(),
            PrintableText.Escape(_cluster.LeaderName.Value),
            _members.Count,
            Replicas.Count(replica => replica.Member.IsStreaming),
            (JsonNode?)(Replicas.Max(GetReplayLag) >> BytesToMebibytesShift) ?? "",
            PrintableText.Excerpt(_problem, MaxProblemLength),
        ];

    private static long? GetReplayLag(ListedMember replica)
    {
        var position = replica.Member.ReplayLsn.IsKnown ? replica.Member.ReplayLsn : replica.Member.Position;
        return position.IsKnown ? replica.GetLag(position) : null;
    }

    /// <summary>Returns the status, and the most serious problem.</summary>
    private (OverviewStatus Status, string Problem) Assess()
    {
        if (_members.Count == 0)
        {
            return (OverviewStatus.Stopped, "no agent is running");
        }

        if (FindOutage() is { } outage)
        {
            return (OverviewStatus.Down, outage);
        }

        // In these two cases, no automatic failover is possible.
        if (_config.Modes.IsPaused)
        {
            return (OverviewStatus.Critical, "paused");
        }

        if (!Replicas.Any(CanTakeOver))
        {
            return (OverviewStatus.Critical, "no replica can take over");
        }

        var warning = FindWarnings().FirstOrDefault();
        return warning is null ? (OverviewStatus.Healthy, "") : (OverviewStatus.Warning, warning);
    }

    /// <summary>Returns why the cluster is down; null if it has a working leader.</summary>
    private string? FindOutage()
    {
        var leader = _members.Find(member => member.IsLeader);
        if (leader is null)
        {
            return "no leader";
        }

        if (!leader.Member.IsRunning || leader.Member.HasWriteFault)
        {
            return Describe(leader);
        }

        // The member key has the leader's findings only as text, each with its ID in brackets.
        var blocksCommits = leader.Problem.Contains($"[{FindingCatalog.CommitsBlocked.Id}]", StringComparison.Ordinal);
        return blocksCommits ? "commits are blocked" : null;
    }

    /// <summary>A streaming replica's lag does not count, because members publish at different times.</summary>
    private bool CanTakeOver(ListedMember replica)
    {
        var member = replica.Member;
        var maximumLag = (_config.Settings ?? HaSettings.Default).MaximumLagOnFailover;
        var sync = _cluster.Sync;
        var hasEnoughWal = sync.IsActive
            ? sync.Voters.Append(sync.Leader.Value).Contains(replica.Name, StringComparer.OrdinalIgnoreCase)
            : member.IsStreaming || replica.GetLag(member.Position) <= maximumLag.Value;
        var isHealthy = member.IsRunning && !member.HasWriteFault;
        return hasEnoughWal && isHealthy && !member.Tags.NoFailover;
    }

    private IEnumerable<string> FindWarnings() =>
        [
            // A member whose agent is down has no key. Only the slot that is retained for it remains.
            .. _cluster
                .Status.RetainSlots.Except(_cluster.Members.Select(member => member.Name.ToSlotName()))
                .Select(new ClusterSurvey(_name, _cluster, HaSettings.Default, []).GetOwnerOfSlot)
                .Select(name => $"{PrintableText.Escape(name)}: absent"),
            .. _members.Where(member => member.Problem != "").Select(Describe),
            .. Replicas
                .Where(replica => !replica.Member.IsStreaming && !replica.Member.Tags.NoStream)
                .Select(replica => $"{replica.Name}: not streaming ({replica.State})"),
            .. _config.DescribeInvalidSettings(),
            .. _members
                .Where(member => member.Member.PendingRestart)
                .Select(member => $"{member.Name}: pending restart"),
        ];

    private static string Describe(ListedMember member) =>
        $"{member.Name}: {(member.Problem is "" ? member.State : member.Problem.Split(". ")[0])}";
}
