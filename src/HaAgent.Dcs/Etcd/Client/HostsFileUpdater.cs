using Etcdserverpb;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Threading;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>Stores etcd's member list in <c>hosts_file</c>, in the background.</summary>
internal sealed class HostsFileUpdater(EtcdConnection connection, KeyCache cache)
{
    private readonly Lock _lock = new();
    private readonly RepeatFilter _errors = new();
    private Action? _nextUpdate;
    private bool _isRunning;

    /// <summary>The file to keep current; null for none.</summary>
    public EtcdHostsFile? File { get; set; }

    /// <summary>Starts to store a list, unless it may come from another etcd than the cluster's.</summary>
    /// <param name="endpoint">The address that has returned the list.</param>
    public void Store(MemberListResponse list, Uri endpoint)
    {
        if (File is not { } file || !IsOwnCluster(list))
        {
            return;
        }

        // A learner is included because it may be promoted at any time. It comes last because it serves no requests.
        var members = list.Members.OrderBy(member => member.IsLearner).ThenBy(member => member.ID);
        Uri[] urls = [.. members.SelectMany(GetClientUrls)];
        Uri[] responder = [endpoint, .. members.Where(m => m.ID == list.Header.MemberId).SelectMany(GetClientUrls)];
        lock (_lock)
        {
            _nextUpdate = () => Update(file, urls, responder);
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        _ = BlockingWork.RunAsync(RunUpdates).Observe("updating the hosts file of etcd", connection.Log);
    }

    private static IEnumerable<Uri> GetClientUrls(Member member) =>
        member.ClientURLs.Select(EtcdMemberRefresher.ParseClientUrl).OfType<Uri>();

    private bool IsOwnCluster(MemberListResponse list)
    {
        var cluster = cache.State;
        var hasCluster = cluster.Initialize is not null && cluster.Mark.ClusterId == list.Header.ClusterId;

        // The agent needs the former addresses to return from a single server that has replaced its etcd by accident.
        var mayBeStray = list.Members.Count == 1 && connection.Replacement.MayReturnToReplacedEtcd;
        return hasCluster && !cluster.IsAbandoned && !mayBeStray;
    }

    /// <summary>Uses one thread at a time, even if the disk hangs, and skips all waiting lists but the last.</summary>
    private void RunUpdates()
    {
        while (TakeNextUpdate() is { } update)
        {
            update();
        }
    }

    private Action? TakeNextUpdate()
    {
        lock (_lock)
        {
            (var update, _nextUpdate) = (_nextUpdate, null);
            _isRunning = update is not null;
            return update;
        }
    }

    private void Update(EtcdHostsFile file, Uri[] members, Uri[] responder)
    {
        string? error = null;
        try
        {
            if (file.Update(members, responder) is { } endpoints)
            {
                connection.Endpoints.UpdateFromConfiguration([.. endpoints], discoversMembers: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error = e.Message;
        }

        if (_errors.IsNew(error))
        {
            DcsLog.HostsFileNotWritten(connection.Log, file.Path, error);
        }
    }
}
