using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Sessions;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Consul.Locking;

/// <summary>
/// Detects that another process renews a session. Consul does not report how long a session has left, so the proof is
/// a changing <see cref="RenewalRecord"/>, or that the session outlives its expiry. Calls must not overlap.
/// </summary>
internal sealed class ConsulSessionObserver(ConsulConnection connection, ListingCache cache)
{
    /// <summary>
    /// One request of a dead agent may still change the renewal key. A second one cannot, because each requires the
    /// key's previous version. So three versions prove that the writer is alive.
    /// </summary>
    private const int RenewalsForProof = 3;

    /// <summary>The time that Consul gets to delete an expired session.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(5);

    private readonly Dictionary<LeaseId, Instant> _observedSince = [];
    private readonly HashSet<(LeaseId Session, Instant SeenAt)> _renewals = [];
    private string? _raftLeader;

    /// <inheritdoc cref="Contracts.INameConflictDcs.IsBeingRenewedAsync"/>
    public async Task<bool> IsBeingRenewedAsync(LeaseId session, DcsCall call)
    {
        if (cache.LastRenewal is { } renewal && renewal.Session == session)
        {
            _renewals.Add((session, renewal.SeenAt));
        }

        return _renewals.Count(seen => seen.Session == session) >= RenewalsForProof
            || await HasOutlivedExpiryAsync(session, call);
    }

    private async Task<bool> HasOutlivedExpiryAsync(LeaseId session, DcsCall call)
    {
        var sentAt = connection.Now;
        var info = await ConsulSession.ReadAsync(connection, session, call);
        var leader = await connection.SendAsync(new(HttpMethod.Get, "status/leader"), call);

        // A new Consul leader restarts the timers of all sessions, and a failed request may have hidden an election.
        if (info.HasFailed || !leader.IsSuccess || leader.Text != _raftLeader)
        {
            _observedSince.Clear();
            _raftLeader = leader.Text;
            return false;
        }

        if (info.Value is not [{ } found] || GoDuration.Parse(found.Ttl) is not { } ttl)
        {
            return false;
        }

        _observedSince.TryAdd(session, connection.Now);
        return sentAt - _observedSince[session] > (ttl * ConsulSession.ExpiryFactor) + Tolerance;
    }
}
