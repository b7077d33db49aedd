using HaAgent.Dcs.Contracts;
using HaAgent.Model.Values;

namespace HaAgent.Web.Monitoring;

/// <summary>Lists the clusters in the DCS namespace on demand, and shares each result for a while.</summary>
internal sealed class ClusterDirectory(IDcsBackend backend, TimeProvider clock)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private Task<NamespaceListing>? _listing;
    private Instant _expiresAt;

    /// <summary>The settings of the DCS, which a reload replaces.</summary>
    public IDcsBackend Backend { get; set; } = backend;

    public Task<NamespaceListing> GetAsync(CancellationToken stoppingToken)
    {
        lock (_lock)
        {
            var now = Instant.Now(clock);
            if (_listing is null || now >= _expiresAt)
            {
                _expiresAt = now + Lifetime;
                _listing = Backend.ListClustersAsync(clock, now + ReadTimeout, stoppingToken);
            }

            return _listing;
        }
    }
}
