using System.Net;
using HaAgent.Model.Values;

namespace HaAgent.Hosting.Rest.Http;

/// <summary>
/// Stops REST clients from reconnecting in a tight loop after their connections were evicted under load. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// Admitting and evicting a connection costs the agent far more than opening it costs the client. Without this limit, a
/// reconnect storm keeps the kernel's backlog full, and health checks wait in that backlog.
/// </remarks>
internal sealed class ReconnectLimiter
{
    private const int MaxAddresses = 4096;

    // A token bucket measured in time: each eviction adds its cost to a debt that drains in real time. Clients are
    // refused only while the debt exceeds MaxDebt. That takes a burst of 2,000 evictions of idle connections, or a
    // sustained rate above 200 per second. For busy connections, both numbers are ten times lower.
    private static readonly TimeSpan MaxDebt = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan IdleCost = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan BusyCost = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RefusalPeriod = TimeSpan.FromSeconds(1);

    private readonly Dictionary<IPAddress, Instant> _evictedAt = [];
    private Instant _debtPaidAt;

    /// <param name="wasBusy">The connection used TLS or sent more than a short request.</param>
    public void RecordEviction(IPAddress address, bool wasBusy, Instant now)
    {
        var cost = wasBusy ? BusyCost : IdleCost;
        var paidAt = (_debtPaidAt > now ? _debtPaidAt : now) + cost;
        _debtPaidAt = Instant.Min(paidAt, now + MaxDebt + RefusalPeriod);
        if (_evictedAt.Count >= MaxAddresses)
        {
            _evictedAt.Clear();
        }

        _evictedAt[address] = now;
    }

    /// <summary>
    /// Whether evictions are too frequent overall and a connection from this address was evicted within the last
    /// second.
    /// </summary>
    public bool ShouldRefuse(IPAddress address, Instant now) =>
        _debtPaidAt - now > MaxDebt
        && _evictedAt.TryGetValue(address, out var evictedAt)
        && now - evictedAt < RefusalPeriod;
}
