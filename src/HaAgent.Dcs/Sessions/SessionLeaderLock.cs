using System.Globalization;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Sessions;

/// <summary>The conditions of a leader lock in a DCS whose sessions can end early. Calls must not overlap.</summary>
/// <remarks>
/// Each operation checks a listing of the keys, and then sends a transaction that requires the versions of the leader
/// key and of the <see cref="RenewalRecord"/> in that listing. The transaction rewrites the record, so an outdated
/// listing or a delayed request changes nothing. An operation is refused only on the basis of a consistent read. See
/// "Consul" in docs/develop/safety-argument.md.
/// </remarks>
internal abstract class SessionLeaderLock(
    NodeName self,
    ListingCache cache,
    MemberNameOwnership ownership,
    TimeProvider clock
) : ILeaderLock
{
    private static readonly LeaseResult Free = LeaseResult.NotHeld("the leader key does not exist") with
    {
        IsFree = true,
    };

    /// <summary>The keys that show whether another member, which may run Patroni, has been the leader.</summary>
    protected static readonly string[] LeaderRecords = [DcsKeys.Status, DcsKeys.Failsafe];

    /// <summary>The sessions that the current acquisition has used. A change of <c>ttl</c> adds one.</summary>
    private readonly HashSet<LeaseId> _attemptedSessions = [];
    private volatile StoredKey? _heldKey;

    /// <summary>Returns why the lock cannot be taken with these keys and this session, or null if it can.</summary>
    protected delegate LeaseResult? Precondition(KeyListing listing, LeaseId sessionId);

    /// <summary>The leader key as last confirmed; null if this process is not known to hold the lock.</summary>
    public StoredKey? HeldKey
    {
        get => _heldKey;
        protected set => _heldKey = value;
    }

    protected NodeName Self => self;

    /// <summary>The configured <c>ttl</c>, which no renewal's guarantee exceeds.</summary>
    protected abstract TimeSpan Ttl { get; }

    protected bool IsNameUnverified => ownership.IsNameUnverified;

    /// <param name="syncVersion">Unused, because a leader's write to <c>/sync</c> checks the lock atomically.</param>
    public Task<LeaseResult> AcquireAsync(DcsVersion? syncVersion, DcsCall call)
    {
        var decidedOn = cache.ConfirmedAt is null ? null : cache.Current;
        return StartTenureAsync(call, (listing, sessionId) =>
        {
            if (listing.Leader is { } key)
            {
                return FindMismatch(key, sessionId);
            }

            decidedOn ??= listing;
            return LeaderRecords.Any(name => listing.GetVersion(name) != decidedOn.GetVersion(name))
                ? Free with
                {
                    Detail = "another member may have been the leader in the meantime",
                }
                : FindRemainingAuthority(listing);
        });
    }

    public Task<LeaseResult> ForceAcquireAsync(DcsCall call) => StartTenureAsync(call, (_, _) => null);

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, DcsCall call) =>
        StartTenureAsync(call, (listing, sessionId) =>
        {
            if (listing.GetVersion(DcsKeys.Leader) == expected)
            {
                return null;
            }

            return listing.Leader is { } key ? FindMismatch(key, sessionId) : Free;
        });

    public Task<LeaseResult> RenewAsync(bool mayCreate, DcsCall call) =>
        TakeAsync(rewritesKey: false, call, (listing, sessionId) => CheckRenewal(listing, sessionId, mayCreate));

    public abstract Task<WriteOutcome> ReleaseAsync(DcsCall call);

    /// <param name="rewritesKey">Whether the leader key is written even if this session has locked it already.</param>
    protected abstract Task<LeaseResult> TakeAsync(bool rewritesKey, DcsCall call, Precondition precondition);

    /// <summary>Must be called before a request that attaches the leader key to this session is sent.</summary>
    protected void RecordAttempt(LeaseId session)
    {
        ownership.AddOwnLease(session);
        _attemptedSessions.Add(session);
    }

    protected void RecordHeld(StoredKey? key, long epoch)
    {
        _heldKey = key;
        ownership.RecordHeld(epoch);
    }

    protected static bool MayWriteRenewal(KeyListing listing) =>
        !RenewalRecord.IsTooNew(listing.Find(RenewalRecord.KeyName));

    protected bool IsOwnKey(KeyListing listing) =>
        listing.Leader is { } key
        && key.Value == self.Value
        && !ownership.MayBelongToOtherAgent(key.Lease, listing.Epoch);

    private LeaseResult? FindMismatch(StoredKey key, LeaseId sessionId)
    {
        if (key.Value != self.Value)
        {
            return LeaseResult.NotHeld($"the leader key contains '{PrintableText.Excerpt(key.Value)}'");
        }

        return key.Lease == sessionId || _attemptedSessions.Contains(key.Lease)
            ? null
            : LeaseResult.NotHeld($"the leader key is not locked by session {sessionId}");
    }

    private LeaseResult? CheckRenewal(KeyListing listing, LeaseId sessionId, bool mayCreate)
    {
        if (listing.Leader is not { } key)
        {
            // A key that this call creates starts a new tenure, also if the first response is lost.
            _heldKey = mayCreate ? null : _heldKey;
            return mayCreate ? FindRemainingAuthority(listing) : Free;
        }

        if (key.Value != self.Value)
        {
            return FindMismatch(key, sessionId);
        }

        if (ownership.MayBelongToOtherAgent(key.Lease, listing.Epoch))
        {
            return ownership.DescribeOtherAgent($"session {key.Lease}");
        }

        return _heldKey is { } held && held.CreateRevision != key.CreateRevision
            ? LeaseResult.NotHeld("the leader key was deleted and created again")
            : FindRemainingAuthority(listing);
    }

    /// <summary>Refuses the lock while another member may still rely on its last renewal.</summary>
    protected LeaseResult? FindRemainingAuthority(KeyListing listing)
    {
        if (cache.LastRenewal is { IsOfNewerVersion: true } unknown)
        {
            // The leader is unknown, so a free lock counts as held for a whole ttl. A held lock is still renewed.
            return listing.Leader is null && Instant.Now(clock) < unknown.SeenAt + Ttl
                ? LeaseResult.NotHeld(
                    $"{RenewalRecord.KeyName} has an unknown version, so the previous leader may accept writes for one ttl"
                )
                : null;
        }

        if (
            cache.LastRenewal is not { } renewal
            || Instant.Now(clock) >= renewal.EndsAt
            || (renewal.Member == self && !ownership.MayBelongToOtherAgent(renewal.Session, listing.Epoch))
        )
        {
            return null;
        }

        return LeaseResult.NotHeld(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{PrintableText.Excerpt(renewal.Member.Value)} did not release the lock, and may accept writes for another {(renewal.EndsAt - Instant.Now(clock)).TotalSeconds:0.0} s"
            )
        );
    }

    private Task<LeaseResult> StartTenureAsync(DcsCall call, Precondition precondition)
    {
        _heldKey = null;
        _attemptedSessions.Clear();
        return TakeAsync(rewritesKey: true, call, precondition);
    }
}
