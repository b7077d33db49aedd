using System.Collections.Immutable;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Postgres.Config;

/// <summary>Whom a standby streams from.</summary>
/// <param name="Hosts">One, or all that may be the remote primary of a standby cluster. Empty: its WAL comes from an archive alone.</param>
/// <param name="Remote">Null: another member of this cluster.</param>
internal sealed record WalSource(ImmutableArray<UpstreamAddress> Hosts, StandbyCluster? Remote)
{
    private const string Scheme = "postgres://";

    /// <exception cref="FormatException">Its address cannot be read.</exception>
    public static WalSource? Of(Upstream? upstream) =>
        upstream is null
            ? null
            : new(
                [
                    .. Urls(upstream)
                        .Select(url =>
                            UpstreamAddress.TryParse(url, out var address)
                                ? address
                                : throw new FormatException(
                                    $"cannot follow {upstream.Name}: its conn_url is '{upstream.ConnUrl}'"
                                )
                        ),
                ],
                upstream.Remote
            );

    /// <summary>One for each host of a remote cluster; a member has one.</summary>
    public static IEnumerable<string> Urls(Upstream upstream) =>
        upstream.Remote is null ? [upstream.ConnUrl]
        : !upstream.HasAddress ? []
        : upstream.ConnUrl[Scheme.Length..].Split(',').Select(address => Scheme + address);

    /// <param name="own">The slot that a member uses.</param>
    public string? Slot(string own) => Remote is null ? own : Remote.Slot;

    /// <summary>For <c>primary_conninfo</c>; null: there is nobody to connect to.</summary>
    public Dictionary<string, string>? ConnectionFor(UserCredentials user, string database, PostgresVersion version)
    {
        if (Hosts.IsEmpty)
        {
            return null;
        }

        var keys = ConnInfo.To(Hosts[0], user, database, version);
        if (Hosts.Length > 1)
        {
            keys["host"] = string.Join(',', Hosts.Select(host => host.Host));
            keys["port"] = string.Join(',', Hosts.Select(host => host.Port));
            if (Remote?.Slot is not null)
            {
                keys["target_session_attrs"] = "read-write"; // the slot is on the primary
            }
        }

        return keys;
    }
}
