using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Naming;
using HaAgent.Rest;

namespace HaAgent;

/// <summary>
/// Finds out whether the DCS keys with this member's name belong to an earlier agent of this node, or to a second agent
/// that was given the same name. Until that is known, this agent does not touch them.
/// </summary>
/// <remarks>
/// <see cref="NameEvidence"/> usually decides at once. Otherwise the leases of the keys do: a live agent renews them,
/// and those of a dead agent expire.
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

    /// <summary>With recorded leases, the probe only looks for a machine cloned with its run directory.</summary>
    private static readonly TimeSpan ProbeTimeoutAfterRestart = TimeSpan.FromMilliseconds(300);

    /// <summary>The lease of a primary that runs here may be running out, so its agent cannot wait for long.</summary>
    private static readonly TimeSpan PatienceBesideServer = TimeSpan.FromSeconds(1);

    private readonly RenewalDetector _renewals = new();
    private readonly TaskCompletionSource _undecided = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task<bool>? _answer;

    /// <summary>Completes if the first probe did not decide, so that the check has to watch the leases.</summary>
    public Task Undecided => _undecided.Task;

    private NodeName Name => node.Identity.Name;

    /// <summary>Starts the check, or returns the one in progress. It waits for the DCS as long as necessary.</summary>
    /// <returns>True if another agent has the name. That was logged, and the keys stay off limits.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was signalled.</exception>
    public Task<bool> IsTakenAsync(CancellationToken stop) => _answer ??= DecideAsync(stop);

    /// <summary>
    /// For a node whose server runs. Without this check its agent would find its name in the leader key, believe that the key is its own from
    /// before, and promote its server while the other agent's primary still writes.
    /// </summary>
    /// <remarks>
    /// If the check takes longer than a second, the loop starts in the meantime, but does not take over the leader key
    /// before the answer: see <see cref="TellLaterAsync"/>.
    /// </remarks>
    public async Task<bool> IsTakenBesideServerAsync(CancellationToken stop)
    {
        var answer = IsTakenAsync(stop);
        return await Task.WhenAny(answer, Task.Delay(PatienceBesideServer, clock, stop)) == answer && await answer;
    }

    /// <summary>
    /// For an answer of the store that comes when the loop already runs. Ends with that answer, or when <paramref name="stop"/> is signalled.
    /// </summary>
    /// <param name="taken">Called when another agent has the name.</param>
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
            // The agent has ended before.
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

    /// <summary>A key without a lease was written by hand, so no running agent relies on it.</summary>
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
            return new() { Answer = ApiAnswer.None, AreLeasesRecorded = areRecorded };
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
            return evidence; // the addresses cannot change the result, and DNS may be slow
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
