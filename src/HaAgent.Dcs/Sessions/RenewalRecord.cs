using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Sessions;

/// <summary>
/// The key <c>haagent/renewal</c>, which the leader rewrites with every renewal. It is not attached to a session, so it
/// outlives a session that is destroyed early, and shows for how long the former leader may still accept writes.
/// </summary>
/// <param name="Guarantee">For how long the leader relies on the renewal; zero after a release.</param>
/// <param name="SeenAt">When this process first saw this version of the key. The renewal was sent before that.</param>
/// <remarks>See docs/develop/adr/0049-consul-backend.md.</remarks>
internal sealed record RenewalRecord(NodeName Member, LeaseId Session, TimeSpan Guarantee, Instant SeenAt)
{
    public const string KeyName = DcsKeys.Renewal;

    /// <summary>The longest TTL that Consul grants.</summary>
    private static readonly TimeSpan MaxGuarantee = TimeSpan.FromHours(24);

    /// <summary>The latest time at which the leader's write authority ends, on the clock of this process.</summary>
    public Instant EndsAt => SeenAt + Guarantee;

    /// <summary>
    /// Whether the record has an unknown version, so that its member and its guarantee are unknown. The leader then
    /// leaves it unchanged, and <see cref="SeenAt"/> also advances with each change of the leader key.
    /// </summary>
    public bool IsOfNewerVersion { get; private init; }

    /// <summary>Returns whether the key has an unknown version, and must therefore not be written.</summary>
    public static bool IsTooNew(StoredKey? key) =>
        FormatVersion.Check(JsonInput.Parse(key?.Value), KeyName) is not null;

    /// <param name="firstRevision">The start of the tenure, for a DCS that must recreate the leader key.</param>
    public static string Format(NodeName member, LeaseId session, TimeSpan guarantee, long? firstRevision = null) =>
        new JsonObject
        {
            [FormatVersion.Field] = FormatVersion.Current,
            ["member"] = member.Value,
            ["session"] = session.ToString(),
            ["seconds"] = guarantee.TotalSeconds,
            ["since"] = firstRevision,
        }
            .WithoutNulls()
            .ToJsonString();

    /// <summary>Returns the recorded start of the tenure; null unless that session has written the record.</summary>
    public static long? FindFirstRevision(StoredKey? key, LeaseId session)
    {
        var record = JsonInput.Parse(key?.Value);
        return ReadSession(record) == session && !IsTooNew(key) ? record.GetInteger("since") : null;
    }

    /// <summary>
    /// Returns the last renewal once <paramref name="next"/> has replaced <paramref name="previous"/>.
    /// </summary>
    /// <returns>Null if no renewal is known, or if the first one that is seen precedes a Patroni leader.</returns>
    public static RenewalRecord? Observe(RenewalRecord? last, KeyListing previous, KeyListing next, Instant now)
    {
        var isUnchanged = next.Find(KeyName) == previous.Find(KeyName);
        var isLastCurrent = isUnchanged && (last is not { IsOfNewerVersion: true } || next.Leader == previous.Leader);
        if (isLastCurrent)
        {
            return last;
        }

        if (IsTooNew(next.Find(KeyName)))
        {
            return new(NodeName.None, LeaseId.None, TimeSpan.Zero, now) { IsOfNewerVersion = true };
        }

        var seen = Parse(next.Find(KeyName), now);
        if (last is not null)
        {
            // If the key was deleted or damaged, the leader may have renewed the lock just before that.
            return seen ?? last with { SeenAt = now };
        }

        // An agent that replaces a Patroni leader must not wait for a renewal from before Patroni's tenure. An agent
        // writes both keys in one transaction, so only Patroni leaves them with different sessions.
        return next.Leader is { Lease.IsNone: false } leader && leader.Lease != seen?.Session ? null : seen;
    }

    /// <summary>Consul's IDs are UUIDs, and ZooKeeper's are numbers.</summary>
    private static LeaseId ReadSession(JsonElement record) =>
        long.TryParse(record.GetText("session"), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number)
            ? LeaseId.FromNumber(number)
            : LeaseId.FromText(record.GetText("session"));

    private static RenewalRecord? Parse(StoredKey? key, Instant now)
    {
        var record = JsonInput.Parse(key?.Value);
        if (record.GetField("seconds") is not { ValueKind: JsonValueKind.Number } seconds)
        {
            return null;
        }

        return new(
            record.GetNodeName("member"),
            ReadSession(record),
            TimeSpan.FromSeconds(Math.Clamp(seconds.GetDouble(), 0, MaxGuarantee.TotalSeconds)),
            now
        );
    }
}
