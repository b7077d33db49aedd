using HaAgent.Dcs.Contracts;
using HaAgent.Model.Values;

namespace HaAgent.Web.Monitoring;

/// <summary>What the page may show of the other clusters.</summary>
internal sealed record DirectoryListing(ListedCluster[] Clusters, string? Error);

internal sealed record ListedCluster(string Name, string[] Members, bool HasLeader);

/// <summary>Lists the clusters in the DCS namespace on demand, and shares each result for a while.</summary>
internal sealed class ClusterDirectory(IDcsBackend backend, TimeProvider clock)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private Task<DirectoryListing>? _listing;
    private Instant _expiresAt;

    /// <summary>The settings of the DCS, which a reload replaces.</summary>
    public IDcsBackend Backend { get; set; } = backend;

    public Task<DirectoryListing> GetAsync(CancellationToken stoppingToken)
    {
        lock (_lock)
        {
            var now = Instant.Now(clock);
            if (_listing is null || now >= _expiresAt)
            {
                _expiresAt = now + Lifetime;
                _listing = ReadAsync(now + ReadTimeout, stoppingToken);
            }

            return _listing;
        }
    }

    private async Task<DirectoryListing> ReadAsync(Instant deadline, CancellationToken stoppingToken)
    {
        await using var dcs = Backend.OpenForOperator(clock);
        var (clusters, error) = await dcs.ListClustersAsync(deadline, stoppingToken);
        var entries =
            from cluster in clusters
            let members = cluster.State.Members.Select(member => member.Name.Value).Order(StringComparer.Ordinal)
            select new ListedCluster(cluster.Name, [.. members], !cluster.State.IsUnlocked);
        return new([.. entries], error);
    }
}
