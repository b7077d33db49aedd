using Etcdserverpb;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>Periodically updates the endpoints from etcd's member list, and checks the etcd version once.</summary>
internal sealed class EtcdMemberRefresher(EtcdConnection connection, HostsFileUpdater hostsFile)
{
    /// <summary>
    /// etcd does not announce a change of its members, and the agent must know a new one before the last known one is
    /// removed. With the default <c>loop_wait</c>, a refresh follows every third periodic read.
    /// </summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(29);

    private readonly RepeatFilter _memberLists = new();
    private Instant _nextRefreshAt = Instant.Zero;
    private bool _isVersionChecked;
    private volatile bool _isRefreshRequested;

    /// <summary>Whether <see cref="RequestRefresh"/> was called after the last refresh began.</summary>
    public bool IsRefreshRequested => _isRefreshRequested;

    /// <summary>Makes the watch refresh the member list at once. Any thread may call it.</summary>
    public void RequestRefresh()
    {
        _isRefreshRequested = true;
        connection.Freshness.Signal();
    }

    /// <summary>
    /// Refreshes the member list if a refresh is due: at startup, after each <see cref="RefreshInterval"/>,
    /// and after an endpoint failure. Behind a proxy, the list does not change the endpoints. Also checks
    /// the etcd version, unless that has been done. If a request fails, the next call retries it.
    /// </summary>
    public async Task RefreshIfDueAsync(EtcdAttempt attempt)
    {
        if (_isRefreshRequested)
        {
            _isRefreshRequested = false;
            connection.MembersMayHaveChanged = true;
        }

        if (connection.MembersMayHaveChanged || connection.Now >= _nextRefreshAt)
        {
            await RefreshAsync(attempt);
        }

        connection.PrefetchAddresses();
        connection.Verifier.CompareInBackground(attempt.Endpoint, attempt.Call.Cancellation);
        if (!_isVersionChecked)
        {
            await CheckVersionAsync(attempt);
        }
    }

    private async Task RefreshAsync(EtcdAttempt attempt)
    {
        var reply = await connection.ListMembersAsync(attempt);
        if (reply.Message is not { } list)
        {
            return;
        }

        connection.MembersMayHaveChanged = false;
        _nextRefreshAt = connection.Now + RefreshInterval;
        if (!connection.DiscoversMembers)
        {
            return;
        }

        var otherMemberUrls = new List<Uri>();
        var memberCount = 0;
        foreach (var member in list.Members.Where(member => member.ClientURLs.Count > 0 && !member.IsLearner))
        {
            memberCount++;
            if (member.ID != list.Header.MemberId)
            {
                otherMemberUrls.AddRange(
                    member.ClientURLs.Select(ParseClientUrl).OfType<Uri>().Where(connection.IsUrlAllowed)
                );
            }
        }

        connection.Endpoints.UpdateFromMemberList(attempt.Endpoint, otherMemberUrls, memberCount);
        hostsFile.Store(list, attempt.Endpoint.Address);
        var addresses = otherMemberUrls.Append(attempt.Endpoint.Address).Select(url => url.Authority);
        var members = string.Join(", ", addresses.Order(StringComparer.Ordinal));
        if (_memberLists.IsNew(members))
        {
            DcsLog.MembersDiscovered(connection.Log, members);
        }
    }

    private async Task CheckVersionAsync(EtcdAttempt attempt)
    {
        var reply = await connection.CallAsync(EtcdMethods.Status, new StatusRequest(), attempt);
        if (reply.Message is not { } status)
        {
            return;
        }

        _isVersionChecked = true;
        if (EtcdVersions.GetWarning(status.Version) is { } warning)
        {
            connection.Notices.Add(warning);
        }
    }

    /// <summary>Returns the scheme, host and port of a client URL, or null if it is not an HTTP or HTTPS URL.</summary>
    internal static Uri? ParseClientUrl(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var address)
        && (address.Scheme == Uri.UriSchemeHttp || address.Scheme == Uri.UriSchemeHttps)
            ? new UriBuilder(address.Scheme, address.Host, address.Port).Uri
            : null;
}
