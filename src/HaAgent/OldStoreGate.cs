using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Etcd;
using HaAgent.Systemd;

namespace HaAgent;

/// <summary>
/// A section named <c>etcd</c> was written for etcd's v2 protocol. The cluster may still be led through it, in the same etcd, and the v3
/// protocol does not show that. Then this agent must not create a second cluster.
/// </summary>
/// <remarks>
/// <para>
/// While the answer is not clear, the agent waits. It does not touch a server that runs here, which may be the primary of the old cluster. An
/// agent that managed it would create a new cluster from it and take its leader key.
/// </para>
/// <para>
/// But a server that HaAgent has started, or whose lease is running out, needs its agent at once, because another node may lead by now. Its
/// cluster uses the v3 protocol.
/// </para>
/// </remarks>
/// <param name="hasPredecessor">HaAgent has already managed this server.</param>
internal sealed class OldStoreGate(
    EtcdDcs dcs,
    EtcdOptions options,
    bool hasPredecessor,
    ServiceStatus service,
    TimeProvider clock,
    ILogger logger
)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    internal enum Verdict
    {
        Open,
        Wait,
        Refuse,
    }

    /// <summary>Whether the section was written for the old protocol.</summary>
    public bool IsNeeded => options.SectionName == "etcd";

    /// <param name="cluster">What the v3 protocol shows; null: it did not answer.</param>
    internal static Verdict Judge(OldKeys old, ClusterState? cluster) =>
        old switch
        {
            // The cluster has a leader in v3, so old keys do not matter.
            _ when cluster is { IsUnlocked: false } => Verdict.Open,
            OldKeys.None => Verdict.Open,

            // The old keys may be left from before the cluster was moved. Only v3 can tell.
            _ when cluster is null => Verdict.Wait,
            OldKeys.Found => Verdict.Refuse,

            // The cluster was created in v3. It must start again even if a member of etcd does not answer.
            OldKeys.Unclear when cluster.HasValidInitialize => Verdict.Open,
            _ => Verdict.Wait,
        };

    /// <summary>Asks once.</summary>
    /// <returns>False: it is not known, ask again.</returns>
    /// <exception cref="ConfigurationException">The cluster lives by the old protocol.</exception>
    public async Task<bool> IsOpenAsync(ClusterState? cluster, CancellationToken stop)
    {
        if (cluster is { IsUnlocked: false })
        {
            return true; // old keys do not matter, and an agent that returns to its cluster must not lose time
        }

        var old = await dcs.AskOldKeysAsync(Patience, stop);
        switch (Judge(old, cluster))
        {
            case Verdict.Refuse:
                throw Refusal(((OldKeys.Found)old).Url);
            case Verdict.Wait:
                OldStoreLog.Waiting(
                    logger,
                    old is OldKeys.Unclear { Why: var why } ? why : $"v3 does not answer: {dcs.LastFailure}"
                );
                return false;
            default:
                return true;
        }
    }

    /// <summary>For a node on which a server runs. Asks until the answer is clear, and does not touch the server.</summary>
    /// <exception cref="ConfigurationException">The cluster lives by the old protocol. The server was not touched.</exception>
    public async Task PassBesideServerAsync(CancellationToken stop)
    {
        while (IsNeeded && !hasPredecessor)
        {
            var reading = await dcs.ReadAsync(Instant.Now(clock) + Patience, stop);
            if (await IsOpenAsync((reading as DcsReading.Answered)?.Cluster, stop))
            {
                return;
            }

            await PauseAsync(stop);
        }
    }

    /// <summary>Between two questions.</summary>
    public Task PauseAsync(CancellationToken stop)
    {
        service.TurnCompleted("waiting: it is not clear whether this cluster lives in etcd's old protocol", Pause);
        return Task.Delay(Pause, clock, stop);
    }

    private ConfigurationException Refusal(string url)
    {
        var keys = options.Keys.Prefix.TrimEnd('/');
        return new(
            "etcd",
            null,
            $"this etcd holds the cluster's keys in its old v2 protocol ({url}): another agent may lead it there, unseen by this one, which "
                + "would begin a second cluster beside it. To move it: pause the cluster and stop all its agents, name this section etcd3 in "
                + "every file, start haagent on the primary's host, then on the others, and resume. If nothing uses these keys any more, remove them: "
                + $"ETCDCTL_API=2 etcdctl rm --recursive {keys}"
        );
    }
}

/// <summary>Log messages about a store in which another agent may lead: event 3200.</summary>
internal static partial class OldStoreLog
{
    [LoggerMessage(
        EventId = 3200,
        Level = LogLevel.Warning,
        Message = "waiting: the section is named etcd, and it is not clear whether this cluster lives in etcd's old v2 protocol ({Detail}). "
            + "If it does not, name the section etcd3"
    )]
    public static partial void Waiting(ILogger logger, string detail);
}
