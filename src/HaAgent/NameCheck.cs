using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Naming;
using HaAgent.Rest;

namespace HaAgent;

/// <summary>
/// Determines whether the DCS keys with this member's name belong to a previous agent of this node, or to a second
/// agent with the same name. This agent does not modify the keys until that is known.
/// </summary>
/// <remarks>
/// <see cref="NameEvidence"/> usually decides at once. Otherwise the leases of the keys decide: a live agent renews its
/// leases, and those of a dead agent expire.
/// </remarks>
internal sealed class NameCheck(
    IDcs dcs,
    INameLeases leases,
    PeersOverHttp peers,
    LocalNode node,
    TimeProvider clock,
    ILogger logger
)
{
    private static readonly TimeSpan DcsTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// If the leases are recorded locally, the probe only has to detect a machine that was cloned with its run
    /// directory.
    /// </summary>
    private static readonly TimeSpan ProbeTimeoutAfterRestart = TimeSpan.FromMilliseconds(300);

    /// <summary>The lease of a local primary may be about to expire, so its agent cannot wait long.</summary>
    private static readonly TimeSpan PatienceBesideServer = TimeSpan.FromSeconds(1);

    private readonly RenewalDetector _renewals = new();
    private readonly TaskCompletionSource _undecided = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task<bool>? _answer;

    /// <summary>Completes if the first probe was inconclusive, so that the check has to monitor the leases.</summary>
    public Task Undecided => _undecided.Task;

    private NodeName Name => node.Identity.Name;

    /// <summary>Starts the check, or returns the one in progress. Waits indefinitely for the DCS.</summary>
    /// <returns>
    /// True if another agent uses the name. The conflict is logged, and this agent must not modify the keys.
    /// </returns>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was canceled.</exception>
    public Task<bool> IsTakenAsync(CancellationToken stop) => _answer ??= DecideAsync(stop);

    /// <summary>
    /// Runs the check on a node where PostgreSQL is running. Without the check, the agent would mistake the leader key
    /// for its own, and promote its server while the other agent's primary still accepts writes.
    /// </summary>
    /// <remarks>
    /// Returns false if the check takes longer than a second. The HA loop then starts, but does not take over the
    /// leader lock until the check completes; see <see cref="TellLaterAsync"/>.
    /// </remarks>
    public async Task<bool> IsTakenBesideServerAsync(CancellationToken stop)
    {
        var answer = IsTakenAsync(stop);
        return await Task.WhenAny(answer, Task.Delay(PatienceBesideServer, clock, stop)) == answer && await answer;
    }

    /// <summary>
    /// Handles a result that arrives after the HA loop has started. Completes when the check does, or when
    /// <paramref name="stop"/> is canceled.
    /// </summary>
    /// <param name="taken">Called if another agent uses the name.</param>
    public async Task TellLaterAsync(Action taken, CancellationToken stop)
    {
        try
        {
            if (await IsTakenAsync(stop))
            {
                taken();
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The agent shut down before the check completed.
        }
    }

    private static Uri? Parse(string? url) => Uri.TryCreate(url, UriKind.Absolute, out var parsed) ? parsed : null;

    private async Task<bool> DecideAsync(CancellationToken stop)
    {
        leases.IsNameUnclear = true;
        var cluster = await ReadClusterAsync(stop);
        ReportSharedSlots(cluster);
        while (true)
        {
            var held = LeasesWithName(cluster);
            var member = cluster.Find(Name);
            var owner = held.Count == 0 ? NameOwner.ThisNode : (await CollectEvidenceAsync(member, held, stop)).Owner;
            if (owner == NameOwner.ThisNode)
            {
                leases.Inherit(held);
                return false;
            }

            var address = Parse(member?.ApiUrl)?.GetLeftPart(UriPartial.Authority) ?? "an unknown address";
            if (owner == NameOwner.AnotherAgent || await IsAnyRenewedAsync(held, stop))
            {
                HostLog.NameTaken(logger, Name.Value, address);
                return true;
            }

            if (_undecided.TrySetResult())
            {
                HostLog.NameUndecided(logger, Name.Value, address);
            }

            await Task.Delay(PollInterval, clock, stop);
            cluster = await ReadClusterAsync(stop);
        }
    }

    private async Task<ClusterState> ReadClusterAsync(CancellationToken stop)
    {
        while (true)
        {
            if (await dcs.ReadAsync(Instant.Now(clock) + DcsTimeout, stop) is DcsReading.Answered answered)
            {
                return answered.Cluster;
            }

            stop.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// Returns the lease ids of the leader key and the member key with this name. A key without a lease was written by
    /// hand, so no running agent relies on it.
    /// </summary>
    private HashSet<long> LeasesWithName(ClusterState cluster)
    {
        var leader = cluster.Leader is { } key && key.Name == Name ? key.LeaseId : 0;
        HashSet<long> held = [leader, cluster.Find(Name)?.LeaseId ?? 0];
        held.Remove(0);
        return held;
    }

    private async Task<NameEvidence> CollectEvidenceAsync(Member? member, HashSet<long> held, CancellationToken stop)
    {
        var areRecorded = held.IsSubsetOf(node.RecordedLeases);
        if (Parse(member?.ApiUrl) is not { Scheme: "http" or "https" } api)
        {
            return new NameEvidence { Answer = ApiAnswer.None, AreLeasesRecorded = areRecorded };
        }

        var answer = await peers.IdentifyAsync(api, areRecorded ? ProbeTimeoutAfterRestart : ProbeTimeout, stop);
        var evidence = new NameEvidence
        {
            Answer = answer,
            AreLeasesRecorded = areRecorded,
            IsConnectAddress = Parse(node.Identity.ApiUrl)?.Authority == api.Authority,
        };
        if (areRecorded)
        {
            return evidence; // The addresses cannot change the result, and DNS may be slow.
        }

        return evidence with
        {
            IsListenAddress = await node.Api.CoversAsync(api, clock, stop),
            IsApiListening = node.IsApiListening(),
            IsLocalServer =
                node.IsServerRunning() && await node.Postgres.CoversAsync(Parse(member?.ConnUrl), clock, stop),
        };
    }

    private async Task<bool> IsAnyRenewedAsync(HashSet<long> held, CancellationToken stop)
    {
        foreach (var lease in held)
        {
            var askedAt = Instant.Now(clock);
            if (
                await leases.ReadTimeToLiveAsync(lease, askedAt + DcsTimeout, stop) is { } reading
                && _renewals.ShowsRenewal(lease, reading, askedAt, Instant.Now(clock))
            )
            {
                return true;
            }
        }

        return false;
    }

    private void ReportSharedSlots(ClusterState cluster)
    {
        foreach (var member in cluster.Members.Where(other => other.Name != Name))
        {
            if (member.Name.SlotName() == Name.SlotName())
            {
                HostLog.SlotShared(logger, member.Name.Value, Name.Value, Name.SlotName());
            }
        }
    }
}
