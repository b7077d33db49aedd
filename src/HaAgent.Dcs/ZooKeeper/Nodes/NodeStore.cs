using System.Collections.Immutable;
using System.Text;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Sessions;
using HaAgent.Dcs.Transport;
using HaAgent.Dcs.ZooKeeper.Client;
using HaAgent.Dcs.ZooKeeper.Protocol;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.ZooKeeper.Nodes;

/// <summary>Reads and writes the nodes of one cluster. Every read updates the cache. Thread-safe.</summary>
/// <param name="session">A session without ephemeral nodes, so that its requests keep no lock alive.</param>
internal sealed class NodeStore(ZooKeeperConnection connection, ZooKeeperSession session)
{
    private static readonly string[] RecordNames =
    [
        .. Enum.GetValues<DcsRecord>().Select(DcsKeys.GetName),
        RenewalRecord.KeyName,
    ];

    private readonly string _prefix = connection.Options.Keys.Prefix;

    public ListingCache Cache { get; } = new(connection.Options.Self, connection.Freshness, () => connection.Now);

    public ZooKeeperSession Session => session;

    public bool HasPatroniMember => Cache.Keys.State.Members.Any(member => !member.RunsHaAgent);

    public NodeTransaction Begin(KeyListing listing) => new(connection.Options, listing);

    /// <summary>Reads all keys linearizably, and retries until the deadline.</summary>
    public Task<DcsReading> ReadAsync(DcsCall call)
    {
        var sentAt = connection.Now;
        return connection.RetryAsync<DcsReading>(call, AttemptAsync, error => new DcsReading.Unavailable(
            error.Failure
        ));

        async Task<DcsReading?> AttemptAsync()
        {
            await session.RunAsync(call, RefreshAsync);
            return new DcsReading.Available(Cache.Keys.State, sentAt);
        }
    }

    /// <summary>Returns a listing that contains every write that was committed before this call.</summary>
    /// <remarks>A deposed leader answers <c>sync</c> alone, but even a failed transaction needs the quorum.</remarks>
    public async Task<KeyListing> RefreshAsync(ZooKeeperChannel channel)
    {
        await SendAndListAsync(channel, new MultiRequest().Check("/", MultiRequest.AnyVersion));
        return Cache.Current;
    }

    /// <summary>Reads the keys from the connected server after a watch event.</summary>
    /// <returns>False if that server lags or was restored. The caller must then refresh the cache.</returns>
    public async Task<bool> FollowAsync(ZooKeeperChannel channel)
    {
        var basis = Cache.Current;
        return Cache.ApplyStale(await ListAsync(channel), basis);
    }

    /// <summary>Sends a transaction, and refreshes the cache. Returns false if the transaction was outdated.</summary>
    public async Task<bool> CommitAsync(ZooKeeperChannel channel, MultiRequest transaction)
    {
        if (await SendAndListAsync(channel, transaction) is not { } failure)
        {
            return true;
        }

        if (failure.Operation == ZooKeeperOp.Create && failure.Code == ZooKeeperCode.NoNode)
        {
            await CreateParentAsync(channel, failure.Path);
            return false;
        }

        var isOutdated = failure.Code is ZooKeeperCode.NoNode or ZooKeeperCode.NodeExists or ZooKeeperCode.BadVersion;
        return isOutdated ? false : throw new ZooKeeperException(failure.Code);
    }

    /// <summary>Writes a key, or deletes it if <paramref name="value"/> is null.</summary>
    /// <param name="expected">The version that the key must have; null for any.</param>
    /// <param name="heldLock">The leader key that must be unchanged; null if the write needs no lock.</param>
    public async Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        DcsCall call,
        StoredKey? heldLock = null
    )
    {
        var name = DcsKeys.GetName(record);
        using var ownWrite = Cache.Keys.BeginOwnWrite(name, value);

        // If an attempt got no response, it may have been applied. This is the listing on which it was based.
        KeyListing? unconfirmed = null;
        return await connection.RetryAsync(call, SendAsync, ToOutcome) ?? WriteOutcome.Unknown;

        Task<WriteOutcome?> SendAsync()
        {
            RequireAcceptableSize(value, Cache.Current.Find(name)?.Value);
            return session.RunAsync(call, AttemptAsync);
        }

        bool IsAllowed(KeyListing listing)
        {
            var hasExpectedVersion = expected is null || listing.GetVersion(name) == expected;
            var isLockUnchanged = heldLock is null || listing.Leader == heldLock;
            return hasExpectedVersion && isLockUnchanged;
        }

        async Task<WriteOutcome?> AttemptAsync(ZooKeeperChannel channel)
        {
            // ZooKeeper's version restarts when a node is recreated, so other writers must not rely on an old listing.
            var listing = Cache.Current;
            var trustsCache = unconfirmed is null && (heldLock is not null || expected is null) && IsAllowed(listing);
            listing = trustsCache ? listing : await RefreshAsync(channel);
            if (unconfirmed is not null && listing.Find(name) != unconfirmed.Find(name))
            {
                // Without the lock, a competitor may have written the same value.
                var isOwn = expected is null || (heldLock is not null && listing.Leader == heldLock);
                return isOwn && listing.Find(name)?.Value == value ? WriteOutcome.Written : WriteOutcome.Unknown;
            }

            if (!IsAllowed(listing))
            {
                return unconfirmed is null ? WriteOutcome.Conflict : WriteOutcome.Unknown;
            }

            var transaction = Begin(listing);
            if (heldLock is not null || record == DcsRecord.Leader)
            {
                transaction.Expect(DcsKeys.Leader).Expect(RenewalRecord.KeyName);
            }

            // If ZooKeeper's response is lost, the commit throws, and unconfirmed keeps this listing. The next attempt
            // compares it with a new one, to find out whether the write was applied.
            var earlier = unconfirmed;
            unconfirmed = listing;
            var isApplied = await CommitAsync(channel, transaction.Set(name, value).Request);
            unconfirmed = earlier;
            return isApplied ? WriteOutcome.Written : null;
        }
    }

    public static WriteOutcome? ToOutcome(ZooKeeperException error) =>
        error.IsPermanent ? WriteOutcome.Denied : WriteOutcome.Unknown;

    /// <summary>Returns why this client cannot read the keys or, as a member, create one; otherwise null.</summary>
    public async Task<ZooKeeperException?> FindAccessErrorAsync(DcsCall call)
    {
        var hasAccess = await connection.RetryAsync<bool?>(
            call,
            () => session.RunAsync(call, ProbeAsync),
            onFailure: _ => false
        );
        return hasAccess is true ? null : connection.LastError;

        async Task<bool?> ProbeAsync(ZooKeeperChannel channel)
        {
            var failure = await SendAndListAsync(channel, Begin(KeyListing.Empty).Expect("haagent-probe").Request);
            if (failure is null || failure.Code == ZooKeeperCode.NoNode || connection.Options.Self.IsNone)
            {
                return true;
            }

            throw new ZooKeeperException(failure.Code);
        }
    }

    /// <returns>The operation that has failed, or null.</returns>
    private async Task<NodeResult?> SendAndListAsync(ZooKeeperChannel channel, MultiRequest transaction)
    {
        // The server executes the read after the transaction, so both take one round trip.
        var basis = Cache.Current;
        var sentAt = connection.Now;
        var commit = channel.SendAsync(transaction);
        var read = ListAsync(channel);
        await Task.WhenAll(commit, read).IgnoreErrors();
        var failure = (await commit).Results.Find(result => result.Code != ZooKeeperCode.Ok);
        if (failure is { Code: ZooKeeperCode.SessionExpired })
        {
            throw new ZooKeeperException(failure.Code);
        }

        return Cache.ApplyLinearizable(await read, basis, sentAt)
            ? failure
            : throw new ZooKeeperException(ZooKeeperCode.ConnectionLoss, "ZooKeeper was restored during the request");
    }

    /// <summary>Reads all keys in one request, which is repeated if it shows a member that it has not read.</summary>
    private async Task<KeyListing> ListAsync(ZooKeeperChannel channel)
    {
        var paths = RecordNames.Union(Cache.Current.Entries.Keys).Select(name => _prefix + name).ToHashSet();
        while (true)
        {
            var request = new MultiRequest().GetChildren(_prefix + DcsKeys.MembersPrefix.TrimEnd('/'));
            var (zxid, results) = await channel.SendAsync(paths.Aggregate(request, (all, path) => all.GetData(path)));

            var memberPaths = results[0].Children;

            // One member with a wrong ACL must not stop the others. Its key counts as unreadable.
            results = results.ConvertAll(result =>
                result.Code == ZooKeeperCode.NoAuth && memberPaths.Contains(result.Path)
                    ? new(result.Operation, result.Path) { Node = GetPlaceholder(result.Path, zxid) }
                    : result
            );
            if (results.Find(result => result.Code is not (ZooKeeperCode.Ok or ZooKeeperCode.NoNode)) is { } failure)
            {
                throw new ZooKeeperException(failure.Code);
            }

            if (paths.IsSupersetOf(memberPaths))
            {
                return ToListing(zxid, results.Select(result => result.Node).OfType<ListedKey>());
            }

            paths.UnionWith(memberPaths);
        }
    }

    /// <summary>Stands for a node that may not be read. It must not change from one read to the next.</summary>
    private ListedKey GetPlaceholder(string path, long zxid) =>
        Cache.Current.Entries.GetValueOrDefault(path[_prefix.Length..]) is { IsPlaceholder: true } known
            ? known with
            {
                Key = known.Key with { Name = path },
            }
            : new(new(path, "", zxid, zxid, LeaseId.None), Tag: 0) { IsPlaceholder = true };

    /// <remarks>The cached value comes first, because an operator may have deleted the renewal record.</remarks>
    private long? FindFirstRevision(StoredKey leader, StoredKey? renewal) =>
        Cache.Current.Leader is { } known && known.ModRevision == leader.ModRevision
            ? known.CreateRevision
            : RenewalRecord.FindFirstRevision(renewal, leader.Lease);

    private KeyListing ToListing(long zxid, IEnumerable<ListedKey> nodes)
    {
        var entries = nodes
            .Select(node => node with { Key = node.Key with { Name = node.Key.Name[_prefix.Length..] } })
            .ToDictionary(node => node.Key.Name);

        // A lock that has moved to another session is a new node, but the same tenure.
        if (
            entries.GetValueOrDefault(DcsKeys.Leader) is { } leader
            && FindFirstRevision(leader.Key, entries.GetValueOrDefault(RenewalRecord.KeyName)?.Key) is { } first
        )
        {
            entries[DcsKeys.Leader] = leader with { Key = leader.Key with { CreateRevision = first } };
        }

        return new(zxid, entries.ToImmutableDictionary());
    }

    private async Task CreateParentAsync(ZooKeeperChannel channel, string path)
    {
        var parent = path[..Math.Max(1, path.LastIndexOf('/'))];
        var code = (await channel.SendAsync(new MultiRequest().Create(parent, "", connection.Options.Acls)))
            .Results[0]
            .Code;
        if (code == ZooKeeperCode.NoNode && parent != path)
        {
            await CreateParentAsync(channel, parent);
        }
        else if (code is not (ZooKeeperCode.Ok or ZooKeeperCode.NodeExists))
        {
            throw new ZooKeeperException(code);
        }
    }

    /// <summary>
    /// A server answers an oversized request by closing the connection, which also carries the renewals. A stored value
    /// beyond the default limit shows that the servers have a higher one.
    /// </summary>
    private static void RequireAcceptableSize(string? value, string? stored)
    {
        const int DefaultLimit = 0xFFFFF;
        const int RequestOverhead = 1024;
        var bytes = Encoding.UTF8.GetByteCount(value ?? "");
        if (bytes + RequestOverhead > DefaultLimit && Encoding.UTF8.GetByteCount(stored ?? "") <= DefaultLimit)
        {
            throw new ZooKeeperException(
                ZooKeeperCode.BadArguments,
                $"a request with a value of {bytes} bytes exceeds ZooKeeper's jute.maxbuffer, which is {DefaultLimit} by default"
            );
        }
    }
}
