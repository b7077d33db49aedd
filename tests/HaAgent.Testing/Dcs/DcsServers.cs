using System.Text.Json.Nodes;

namespace HaAgent.Testing.Dcs;

/// <summary>A real etcd or Consul cluster of one or three members, on free ports.</summary>
/// <remarks>
/// Keys are written as in etcd, with a leading slash: <c>/service/batman/leader</c>. A lease is an etcd lease or a
/// Consul session. The reads and writes do not use the agent's own client.
/// </remarks>
public abstract class DcsServers : IAsyncDisposable
{
    /// <summary>The members of the Raft cluster.</summary>
    public abstract IReadOnlyList<DcsServer> Members { get; }

    /// <summary>The <c>host:port</c> of every member.</summary>
    public IReadOnlyList<string> Endpoints => [.. Members.Select(member => member.Endpoint)];

    public abstract TestDcsKind Kind { get; }

    /// <summary>The members and any other process through which the agents reach the DCS.</summary>
    protected virtual IEnumerable<DcsServer> Processes => Members;

    /// <summary>Starts every member that is not running, with its existing data.</summary>
    public void StartAll()
    {
        foreach (var member in Members.Where(member => !member.IsRunning))
        {
            member.Start();
        }
    }

    /// <summary>Waits until every running process reports that the cluster has a leader.</summary>
    public Task WaitUntilHealthyAsync() =>
        Task.WhenAll(Processes.Where(process => process.IsRunning).Select(process => process.WaitUntilHealthyAsync()));

    /// <summary>Simulates a DCS outage by killing all members. <see cref="StartAll"/> ends the outage.</summary>
    public Task KillAllAsync() => Task.WhenAll(Members.Select(member => member.KillAsync()));

    /// <summary>Restarts all members without data, on the same ports, and waits until they have a leader.</summary>
    public async Task WipeAsync()
    {
        await Task.WhenAll(Members.Select(member => member.WipeAsync()));
        StartAll();
        await WaitUntilHealthyAsync();
    }

    /// <summary>Returns the section of an agent's configuration file, such as <c>{"etcd3": {...}}</c>.</summary>
    /// <param name="nodeName">The node for which the section is meant.</param>
    public abstract JsonObject BuildAgentSection(string nodeName);

    /// <summary>Saves all keys and leases to a file.</summary>
    public abstract Task SaveSnapshotAsync(string file);

    /// <summary>Returns the cluster to the state of a snapshot. Each lease restarts with its full TTL.</summary>
    public abstract Task RestoreSnapshotAsync(string file);

    /// <summary>Returns the member that is the Raft leader.</summary>
    public abstract Task<DcsServer> GetLeaderAsync();

    /// <summary>Reads a key linearizably. Returns null if the key does not exist.</summary>
    public abstract Task<DcsTestValue?> ReadAsync(string key);

    /// <summary>Reads every key that starts with <paramref name="prefix"/>.</summary>
    public abstract Task<IReadOnlyDictionary<string, DcsTestValue>> ReadAllAsync(string prefix);

    /// <summary>Writes a key as <c>etcdctl put</c> or <c>consul kv put</c> does.</summary>
    /// <remarks>etcd detaches the key from its lease, whereas Consul keeps the key's session.</remarks>
    public abstract Task WriteAsync(string key, string value);

    /// <summary>Returns a number that increases with every change to any key.</summary>
    public abstract Task<long> GetRevisionAsync();

    /// <summary>
    /// Returns the whole seconds until a key's lease expires, or a negative value if the lease no longer exists.
    /// </summary>
    public abstract Task<TimeSpan> GetRemainingTtlAsync(DcsTestValue value);

    /// <summary>Revokes the lease of a key, which deletes every key that is attached to that lease.</summary>
    public abstract Task RevokeLeaseAsync(DcsTestValue value);

    /// <summary>Waits until the lease of a key is renewed, that is, until its remaining TTL increases.</summary>
    public async Task WaitForRenewalAsync(DcsTestValue value, TimeSpan timeout)
    {
        var lowest = TimeSpan.MaxValue;
        await Eventually.HoldsAsync($"the lease of '{value.Value}' is renewed", timeout, async () =>
        {
            var remaining = await GetRemainingTtlAsync(value);
            var isRenewed = remaining > lowest;
            lowest = remaining < lowest ? remaining : lowest;
            return isRenewed;
        });
    }

    public abstract ValueTask DisposeAsync();
}
