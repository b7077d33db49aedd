using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Contracts;

/// <summary>
/// One kind of DCS together with the validated settings of its configuration section. An instance holds no connection.
/// </summary>
public interface IDcsBackend
{
    /// <summary>The product name for messages, such as <c>etcd</c> or <c>Consul</c>.</summary>
    string Name { get; }

    /// <summary>
    /// Creates an agent's connection and starts to fill its cache. Does not wait for the DCS to respond.
    /// </summary>
    /// <param name="clock">Measures lease deadlines, so it must keep counting while the host is suspended.</param>
    IAgentDcs Start(Timing timing, TimeProvider clock, Random random, ILogger log);

    /// <summary>Returns the backend for the agent, whose node may have read the DCS before it started.</summary>
    /// <param name="mark">The mark from the node record; the default value if there is none.</param>
    /// <param name="previousClusterId">The ID of the DCS that the node has used before that one; 0 if none.</param>
    IDcsBackend WithRecordedMark(DcsMark mark, ulong previousClusterId) => this;

    /// <summary>Waits for the lookups of the configured hosts, for a command that does not retry for long.</summary>
    Task ResolveHostsAsync(CancellationToken cancellationToken);

    /// <summary>Creates a connection for <c>haagentctl</c>. It has no lease and does no background work.</summary>
    IOperatorDcs OpenForOperator(TimeProvider clock);

    /// <summary>Like <see cref="OpenForOperator"/>, but connects only to the given server.</summary>
    /// <returns>Null if the backend cannot distinguish two clusters of its DCS.</returns>
    IOperatorDcs? OpenServer(string host, int port, TimeProvider clock) => null;

    /// <summary>Checks the settings against the servers, for <c>--validate-config</c>. Changes nothing.</summary>
    Task<DcsCheckResult> CheckServersAsync(TimeProvider clock, CancellationToken cancellationToken);
}
