using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>
/// Checks that the candidates of a switchover accept new connections. Replication does not show that, because the
/// standby opens its connection. The leader runs the check, also for a dry run.
/// </summary>
public static class ConnectionCheck
{
    /// <summary>Long enough for two retransmissions of a lost SYN packet.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Opens the replication connection that the leader will need as a standby of each member.</summary>
    /// <returns>The results by member name. A member that has published no address has none.</returns>
    public static async Task<Dictionary<string, RemoteServerState>> ProbeAsync(
        IServerProbe postgres,
        IEnumerable<Member> members
    )
    {
        var probes = members
            .Where(member => member.ConnUrl is not null)
            .Select(async member =>
                (member.Name.Value, await postgres.QueryRemoteRoleAsync(member.ConnUrl ?? "", Timeout))
            );
        return (await Task.WhenAll(probes)).ToDictionary();
    }

    /// <summary>Adds the candidates that have failed this check to those that lag.</summary>
    internal static ImmutableArray<UnreadyCandidate> AddUnreachable(
        ImmutableArray<UnreadyCandidate> lagging,
        IEnumerable<NodeName> candidates,
        Dictionary<string, RemoteServerState> servers
    )
    {
        var unreachable =
            from name in candidates
            let cause = servers.TryGetValue(name.Value, out var state) ? DescribeFailure(name, state) : null
            where cause is not null
            select new UnreadyCandidate(name, cause);
        return [.. lagging.UnionBy(unreachable, candidate => candidate.Name)];
    }

    /// <remarks>A rejected login proves that the port works, and pg_hba.conf may change with the role.</remarks>
    private static string? DescribeFailure(NodeName name, RemoteServerState state) =>
        state switch
        {
            RemoteServerState.Stopped =>
                $"the PostgreSQL port of {name} refuses new connections from the leader; check the firewall, postgresql.listen and postgresql.connect_address",
            RemoteServerState.Unreachable =>
                $"the PostgreSQL port of {name} does not respond to new connections from the leader; check the firewall and postgresql.connect_address",
            _ => null,
        };
}
