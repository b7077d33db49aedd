using Etcdserverpb;
using HaAgent.Core.Model;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>Periodically updates the endpoints from etcd's member list, and checks the etcd version once.</summary>
internal sealed class EtcdMembers(EtcdConnection connection, ILogger log)
{
    private static readonly TimeSpan First = TimeSpan.FromSeconds(300);

    private Instant _nextAt = Instant.Zero;
    private bool _knowsVersion;

    /// <summary>
    /// Refreshes the member list at startup, five minutes later, then every ten TTLs, and after an endpoint failure. If
    /// a refresh fails, the next call retries it.
    /// </summary>
    public async Task RefreshIfDueAsync(EtcdAttempt attempt, CancellationToken stop)
    {
        if (connection.Discovers && (connection.MembersMayHaveChanged || connection.Now >= _nextAt))
        {
            await RefreshAsync(attempt, stop);
        }

        if (!_knowsVersion)
        {
            await LearnVersionAsync(attempt, stop);
        }
    }

    private async Task RefreshAsync(EtcdAttempt attempt, CancellationToken stop)
    {
        var reply = await connection.CallAsync(
            EtcdPath.Bulk,
            EtcdMethods.MemberList,
            new MemberListRequest(),
            attempt,
            stop
        );
        if (reply.Message is not { } list)
        {
            return;
        }

        connection.MembersMayHaveChanged = false;
        var regularly = connection.Timing.Ttl * 10;
        _nextAt = connection.Now + (_nextAt == Instant.Zero ? First : regularly);
        var others = new List<Uri>();
        var members = 0;
        foreach (var member in list.Members.Where(member => member.ClientURLs.Count > 0 && !member.IsLearner))
        {
            members++;
            if (member.ID != list.Header.MemberId)
            {
                others.AddRange(member.ClientURLs.Select(Address).OfType<Uri>().Where(connection.Allows));
            }
        }

        connection.Endpoints.Learn(attempt.Endpoint, others, members);
        DcsLog.MembersLearned(
            log,
            string.Join(", ", others.Select(url => url.Authority).Prepend(attempt.Endpoint.ToString()))
        );
    }

    private async Task LearnVersionAsync(EtcdAttempt attempt, CancellationToken stop)
    {
        var reply = await connection.CallAsync(EtcdPath.Bulk, EtcdMethods.Status, new StatusRequest(), attempt, stop);
        if (reply.Message is not { } status)
        {
            return;
        }

        _knowsVersion = true;
        if (EtcdVersions.Warning(status.Version) is { } warning)
        {
            connection.Notices.Add(warning);
        }
    }

    /// <summary>Returns the scheme, host and port of a client URL, or null if it is not an HTTP or HTTPS URL.</summary>
    internal static Uri? Address(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var address)
        && (address.Scheme == Uri.UriSchemeHttp || address.Scheme == Uri.UriSchemeHttps)
            ? new UriBuilder(address.Scheme, address.Host, address.Port).Uri
            : null;
}

/// <summary>Identifies etcd versions with known bugs that affect the leader lock.</summary>
internal static class EtcdVersions
{
    /// <summary>
    /// Returns a warning for an affected version; null if the version is unaffected or cannot be parsed.
    /// </summary>
    public static string? Warning(string version)
    {
        if (!Version.TryParse(version.Split('-')[0], out var parsed))
        {
            return null;
        }

        var fixedIn = parsed switch
        {
            _ when parsed < new Version(3, 4, 31) => "3.4.31",
            { Minor: 5 } when parsed < new Version(3, 5, 13) => "3.5.13",
            _ => null,
        };
        return fixedIn is null
            ? null
            : $"etcd {version} may revoke a lease before its TTL has elapsed (etcd-io/etcd#15247): upgrade to {fixedIn} or later";
    }
}
