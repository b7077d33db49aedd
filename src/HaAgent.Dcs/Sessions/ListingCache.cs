using HaAgent.Dcs.Caching;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Sessions;

/// <summary>
/// Keeps the newest of the listings that concurrent requests return, and detects that the DCS has lost data.
/// Thread-safe.
/// </summary>
internal sealed class ListingCache(NodeName self, CacheFreshness freshness, Func<Instant> getNow)
{
    private readonly Lock _lock = new();
    private volatile KeyListing _current = KeyListing.Empty;
    private volatile RenewalRecord? _lastRenewal;
    private long _sequence;

    /// <summary>The keys that the HA loop sees, with their parsed state and their notifications.</summary>
    public KeyCache Keys { get; } = new(self);

    /// <summary>The newest listing; empty while <see cref="ConfirmedAt"/> is null.</summary>
    public KeyListing Current => _current;

    /// <summary>
    /// The last renewal of the leader lock, at least as new as <see cref="Current"/>; null if none is known.
    /// </summary>
    public RenewalRecord? LastRenewal => _lastRenewal;

    /// <summary>
    /// The instant up to which the cache is known to contain every change; null before the first read.
    /// </summary>
    public Instant? ConfirmedAt => freshness.ConfirmedAt;

    /// <summary>Stores the result of a consistent read or of a transaction.</summary>
    /// <param name="basis">The value of <see cref="Current"/> when the request was sent.</param>
    /// <returns>False if the listing was ignored, because it may be from before a restore.</returns>
    public bool ApplyLinearizable(KeyListing read, KeyListing basis, Instant sentAt)
    {
        lock (_lock)
        {
            if (basis.Epoch != _current.Epoch)
            {
                return false;
            }

            // The read cannot be older than its basis, but it can be older than a response that has overtaken it.
            var predecessor = read.Index >= _current.Index ? _current : basis;
            if (predecessor.IsRolledBackIn(read))
            {
                Replace(read with { Epoch = basis.Epoch + 1 });
            }
            else if (predecessor.Index == _current.Index)
            {
                Replace(read with { Epoch = basis.Epoch, Index = Math.Max(read.Index, predecessor.Index) });
            }
        }

        Publish();
        freshness.Confirm(sentAt);
        return true;
    }

    /// <summary>Stores the result of a read that may be stale, provided that it advances the cache.</summary>
    /// <inheritdoc cref="ApplyLinearizable" path="/param"/>
    /// <returns>False if the listing contradicts the cache. Only a consistent read can show which is right.</returns>
    public bool ApplyStale(KeyListing read, KeyListing basis)
    {
        lock (_lock)
        {
            var predecessor = read.Index > _current.Index ? _current : basis;
            if (basis.Epoch != _current.Epoch || predecessor.IsRolledBackIn(read))
            {
                return false;
            }

            if (read.Index > _current.Index)
            {
                Replace(read with { Epoch = basis.Epoch });
            }
        }

        Publish();
        return true;
    }

    private void Replace(KeyListing next)
    {
        _lastRenewal = RenewalRecord.Observe(_lastRenewal, _current, next, getNow());
        _current = next;
        _sequence++;
    }

    /// <summary>Passes the newest listing to <see cref="Keys"/>, which raises its events outside of the lock.</summary>
    private void Publish()
    {
        KeyListing listing;
        long sequence;
        lock (_lock)
        {
            listing = _current;
            sequence = _sequence;
        }

        // The renewal key is left out, so that a renewal does not wake the HA loop of every member. The loop
        // needs it only if its version is unknown.
        var isTooNew = RenewalRecord.IsTooNew(listing.Find(RenewalRecord.KeyName));
        var entries = isTooNew ? listing.Entries : listing.Entries.Remove(RenewalRecord.KeyName);
        Keys.Rebuild(entries.Values.Select(entry => entry.Key), sequence, listing.Epoch);
    }
}
