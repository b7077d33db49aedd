using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>A DCS snapshot, the settings in it, and the reports of its members.</summary>
public sealed record ClusterSurvey(
    string Scope,
    ClusterState Cluster,
    HaSettings Settings,
    ImmutableArray<MemberReport> Reports
)
{
    /// <summary>How long the other members' requests wait for the leader's response.</summary>
    private static readonly TimeSpan LeaderHeadStart = TimeSpan.FromMilliseconds(100);

    /// <summary>Collects the members' reports.</summary>
    /// <param name="fetch">Requests one member's report. It must have a timeout and return errors as reports.</param>
    /// <remarks>
    /// The leader is asked first. A standby that keeps up then reports at least the leader's position, so the order of
    /// the requests does not decide which standby appears to be ahead while the cluster takes writes.
    /// </remarks>
    public static async Task<ClusterSurvey> CollectAsync(
        string scope,
        ClusterState cluster,
        HaSettings settings,
        Func<Member, Task<MemberReport>> fetch,
        TimeProvider clock
    )
    {
        var startedAt = clock.GetTimestamp();
        List<Task<MemberReport>> requests = [];
        if (cluster.LeaderMember is { } leader)
        {
            requests.Add(fetch(leader));
            await Task.WhenAny(requests[0], Task.Delay(LeaderHeadStart, clock));
        }

        requests.AddRange(cluster.Members.Where(member => member.Name != cluster.LeaderName).Select(fetch));
        var reports = await Task.WhenAll(requests);
        var age = clock.GetElapsedTime(startedAt);
        return new(scope, cluster, settings, [.. reports.Select(report => RejectOtherCluster(report).AgedBy(age))]);

        MemberReport RejectOtherCluster(MemberReport report) =>
            report.Scope is { } other && !report.BelongsTo(scope)
                ? MemberReport.Unreachable(
                    report.Name,
                    $"the cluster {PrintableText.Excerpt(other)} responds at its address"
                )
                : report;
    }

    /// <summary>Returns whether the standby reports a stall, or the leader does and it is still behind.</summary>
    public bool HasStalled(NodeName standby) =>
        HasFinding(standby, FindingCatalog.NotStreaming)
        || (
            GetReport(Cluster.LeaderName).Knowledge?.StalledStandbys.Contains(standby.Value) == true
            && GetPosition(standby) < LeaderPosition
        );

    /// <summary>The names of the leader and of all members with a key, the leader first.</summary>
    internal IEnumerable<NodeName> Names =>
        Cluster
            .Members.Select(member => member.Name)
            .Prepend(Cluster.LeaderName)
            .Where(name => !name.IsNone)
            .Distinct();

    internal IEnumerable<NodeName> Followers => Names.Where(name => name != Cluster.LeaderName);

    /// <summary>The leader's current position; unknown if there is no leader or it reports none.</summary>
    public Lsn LeaderPosition => GetPosition(Cluster.LeaderName);

    /// <summary>The end of the cluster's WAL: the leader's position, or else the highest known position.</summary>
    internal Lsn WalEnd =>
        LeaderPosition.IsKnown ? LeaderPosition : Names.Select(GetPosition).Append(Cluster.Status.Optime).Max();

    internal bool IsBootstrapping => Cluster.Initialize == "" && Cluster.IsUnlocked;

    internal bool HasFinding(NodeName member, FindingKind kind) =>
        GetReport(member).Findings?.Any(finding => finding.Kind == kind) == true;

    /// <summary>Returns whether two members are known to run on the same host or Kubernetes node.</summary>
    /// <remarks>
    /// The kernel's boot ID and host name would not do: containers and network namespaces that stand for separate
    /// hosts share them.
    /// </remarks>
    internal bool ShareHost(NodeName first, NodeName second) =>
        (GetHost(first) is { } host && host == GetHost(second))
        || GetReport(first).Readings.Neighbors?.Contains(second.Value) == true
        || GetReport(second).Readings.Neighbors?.Contains(first.Value) == true;

    internal AdviceCommands GetCommands(NodeName member) => new(Scope, member);

    /// <summary>Returns the members that have no key, but that other keys or retained slots still name.</summary>
    /// <returns>The name of each, or the name of its slot if only that is known.</returns>
    public IEnumerable<string> FindMissingMembers()
    {
        string[] syncLeader = Cluster.Sync.IsActive && !Cluster.Sync.IsUnreadable ? [Cluster.Sync.Leader.Value] : [];
        IEnumerable<string> named =
        [
            .. syncLeader,
            .. Cluster.Sync.Voters,
            .. Cluster.Failsafe?.Keys ?? [],
            .. Cluster.Status.RetainSlots.Select(GetOwnerOfSlot),
        ];
        return named.ExceptBy(Names.Select(name => name.ToSlotName()), name => new NodeName(name).ToSlotName());
    }

    /// <summary>Returns the name of the member that uses a slot, or the slot's name if nothing remembers it.</summary>
    public string GetOwnerOfSlot(string slot)
    {
        IEnumerable<string?> remembered =
        [
            .. Reports.SelectMany(report => report.Knowledge?.AbsentMembers ?? []),
            .. Cluster.Status.Flushed.Keys,
            .. Cluster.Failsafe?.Keys ?? [],
            .. Cluster.Operations.State.Drained,
            .. (Cluster.History ?? []).Select(line => line.NewLeader).Reverse(),
            Cluster.Sync.Leader.Value,
        ];
        return remembered.FirstOrDefault(name => name is not null && new NodeName(name).ToSlotName() == slot) ?? slot;
    }

    public MemberReport GetReport(NodeName name) =>
        Reports.FirstOrDefault(report => report.Name == name) ?? MemberReport.Unreachable(name, "it was not polled");

    /// <summary>Returns the bytes up to <see cref="WalEnd"/> that a member may lack; null without a position.</summary>
    internal long? GetLag(NodeName name)
    {
        if (GetPosition(name) is not { IsKnown: true } position)
        {
            return null;
        }

        // The member was polled after the leader, so the difference alone would hide the WAL that is in transit.
        var unconfirmed = GetReport(Cluster.LeaderName).Knowledge?.UnconfirmedBytes.GetValueOrDefault(name.Value) ?? 0;
        return Math.Max(Math.Max(0, unconfirmed), WalEnd.AheadOf(position).Value);
    }

    /// <summary>
    /// Returns why the leader's WAL does not reach a standby by streaming replication, as a clause; null if it does.
    /// The fault may be that of any member in the standby's cascade.
    /// </summary>
    internal string? FindStreamingFault(NodeName standby)
    {
        for (var name = standby; !name.IsNone; name = FindCascadeSource(name))
        {
            var subject = name == standby ? name.Value : $"{name}, which is upstream of {standby},";
            if (GetReport(name).Answer is not { } answer)
            {
                return $"{subject} reports no replication state";
            }

            if (!answer.IsStreaming)
            {
                return $"{subject} is not streaming";
            }

            if (answer.IsWalReceiverHung)
            {
                return $"{subject} has a hung WAL receiver";
            }

            if (HasStalled(name))
            {
                return $"{subject} is connected, but has stopped receiving WAL";
            }
        }

        return null;
    }

    internal bool ReceivesLeaderWal(NodeName standby) => FindStreamingFault(standby) is null;

    /// <summary>Returns the replica from which a member streams, or no name if it follows the leader.</summary>
    internal NodeName FindCascadeSource(NodeName name) =>
        Cluster.FindCascadeSource(name, Cluster.FindMember(name)?.Tags ?? Tags.None)?.Name ?? NodeName.None;

    private string? GetHost(NodeName name)
    {
        var member = Cluster.FindMember(name);
        if (member?.KubernetesNode is { } node)
        {
            return node;
        }

        if (!Uri.TryCreate(member?.ConnUrl, UriKind.Absolute, out var url))
        {
            return null;
        }

        return url.IsLoopback ? "localhost" : url.IdnHost.ToLowerInvariant();
    }

    private Lsn GetPosition(NodeName name) => GetReport(name).Answer?.Position ?? Lsn.Unknown;
}
