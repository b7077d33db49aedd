using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Startup;

/// <summary>Repeats the DCS backend's <see cref="IJoinCheck"/>, if it has one, until the result is clear.</summary>
/// <param name="wasManagedBefore">Whether HaAgent has managed the local PostgreSQL server before.</param>
/// <remarks>
/// While the result is unclear, the agent waits and does not touch a running server. That server may be the primary of
/// a cluster whose keys this agent cannot see. By taking it over, the agent would initialize a second cluster and
/// acquire its leader lock.
/// <para>
/// The agent does not wait if HaAgent has managed the server before, that is, if HaAgent started it or a previous agent
/// process left a fencing deadline for it. Such a server belongs to the visible cluster and needs the HA loop at once,
/// because another node may be the leader by now.
/// </para>
/// </remarks>
internal sealed class JoinCheckRunner(IAgentDcs dcs, bool wasManagedBefore, StartupContext context)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    /// <summary>Runs the check once. If the result is unclear, waits until it is time to try again.</summary>
    /// <param name="cluster">The cluster state; null if the DCS is unavailable.</param>
    /// <returns>False if the caller must try again.</returns>
    /// <exception cref="HaAgent.Model.Settings.ConfigurationException">The node must not join.</exception>
    public async Task<bool> PassOrWaitAsync(ClusterState? cluster, CancellationToken cancellationToken)
    {
        if (
            dcs.JoinCheck is not { } check
            || await check.FindReasonToWaitAsync(cluster, cancellationToken) is not { } reason
        )
        {
            return true;
        }

        context.Service.ReportProgress(reason, RetryInterval);
        await Task.Delay(RetryInterval, context.Clock, cancellationToken);
        return false;
    }

    /// <summary>
    /// Repeats the check until the result is clear, on a node where PostgreSQL is running. Does not touch the server.
    /// Returns at once if the backend has no check or HaAgent has managed the server before.
    /// </summary>
    /// <exception cref="HaAgent.Model.Settings.ConfigurationException">The node must not join.</exception>
    public async Task WaitWhileServerRunsAsync(CancellationToken cancellationToken)
    {
        while (dcs.JoinCheck is not null && !wasManagedBefore)
        {
            var reading = await dcs.ReadAsync(Instant.Now(context.Clock) + ReadTimeout, cancellationToken);
            if (await PassOrWaitAsync((reading as DcsReading.Available)?.Cluster, cancellationToken))
            {
                return;
            }
        }
    }
}
