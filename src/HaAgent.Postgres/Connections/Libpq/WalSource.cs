using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Connections.Libpq;

/// <summary>The upstream servers from which a standby receives WAL.</summary>
/// <param name="Hosts">
/// The address of the upstream member. In a standby cluster, the addresses of all hosts that may be the remote primary.
/// Empty if WAL comes only from an archive.
/// </param>
/// <param name="Remote">
/// The <c>standby_cluster</c> settings, or null if the upstream is a member of this cluster.
/// </param>
internal sealed record WalSource(ImmutableArray<UpstreamAddress> Hosts, StandbyCluster? Remote)
{
    private const string Scheme = "postgres://";

    /// <inheritdoc cref="Upstream.IsTemporary"/>
    private bool IsTemporary { get; init; }

    /// <inheritdoc cref="Upstream.MayHaveDiverged"/>
    public bool MayHaveDiverged { get; private init; }

    /// <summary>Parses the upstream's addresses. Returns null if <paramref name="upstream"/> is null.</summary>
    /// <exception cref="FormatException">The upstream's <c>conn_url</c> is invalid.</exception>
    public static WalSource? FromUpstream(Upstream? upstream) =>
        upstream is null
            ? null
            : new WalSource([.. GetUrls(upstream).Select(url => ParseAddress(upstream, url))], upstream.Remote)
            {
                IsTemporary = upstream.IsTemporary,
                MayHaveDiverged = upstream.MayHaveDiverged,
            };

    /// <summary>Returns the URL of a member, or one URL for each host of a remote cluster.</summary>
    public static IEnumerable<string> GetUrls(Upstream upstream)
    {
        if (upstream.Remote is null)
        {
            return [upstream.ConnUrl];
        }

        return upstream.HasAddress
            ? upstream.ConnUrl[Scheme.Length..].Split(',').Select(address => Scheme + address)
            : [];
    }

    /// <summary>
    /// Returns the replication slot to use on the upstream, or null if none is to be used.
    /// </summary>
    /// <param name="memberSlot">The slot to use if the upstream is a member of this cluster.</param>
    public string? GetSlotName(string memberSlot) => Remote is null && !IsTemporary ? memberSlot : Remote?.Slot;

    /// <summary>
    /// Returns the connection options for <c>primary_conninfo</c>, or null if there is no host to connect to.
    /// </summary>
    public Dictionary<string, string>? BuildConnInfo(UserCredentials user, string database, PostgresVersion version)
    {
        if (Hosts.IsEmpty)
        {
            return null;
        }

        var options = ConnInfo.Build(Hosts[0], user, database, version);
        if (Hosts.Length > 1)
        {
            options.Remove("hostaddr");
            options["host"] = string.Join(',', Hosts.Select(host => host.Host));
            options["port"] = string.Join(',', Hosts.Select(host => host.Port));
            if (Remote?.Slot is not null)
            {
                ConnInfo.RequirePrimary(options, version); // Only the remote primary has the slot.
            }
        }

        return options;
    }

    private static UpstreamAddress ParseAddress(Upstream upstream, string url) =>
        UpstreamAddress.TryParse(url, out var address)
            ? address
            : throw new FormatException(
                $"cannot follow {upstream.Name}: its conn_url is invalid: '{upstream.ConnUrl}'"
            );
}
