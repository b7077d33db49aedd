using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Replication;

/// <summary>What a server knows of its synchronous standbys, besides its last reading. A standby knows only whether its commits would wait.</summary>
public sealed record StandbyProgress
{
    /// <summary>
    /// So long after a reload the last backend and the last walsender have taken the new names over. Before, a commit may still end under the old ones.
    /// </summary>
    public static readonly TimeSpan UntilAllHaveReloaded = TimeSpan.FromMilliseconds(100);

    /// <summary>The mode is off, or no server was seen yet.</summary>
    internal static StandbyProgress None { get; } = new();

    /// <summary><c>synchronous_standby_names</c> as it was last seen in force; null: it was not seen.</summary>
    public string? Names { get; private init; }

    /// <summary>What <see cref="Names"/> mean.</summary>
    public CommitNames InForce { get; private init; } = CommitNames.Off;

    /// <summary>When the reading was made that showed them first.</summary>
    public Instant NamesSince { get; private init; }

    /// <summary>
    /// The names that this agent has last written for this primary; null: none yet. They come into force at some time, also after the agent was told that
    /// they are not.
    /// </summary>
    public string? NamesWritten { get; private init; }

    /// <summary>All processes of the server have read <see cref="Names"/>. Until then a commit may end under a mixture of old and new ones.</summary>
    public bool AreInForce { get; private init; }

    /// <summary>
    /// Sessions look for standbys when they commit. They began to at some time after there were names: when the checkpointer had read them, which a
    /// checkpoint can delay for minutes. From then on they do as long as there are any names.
    /// </summary>
    public bool CommitsWait { get; private init; }

    /// <summary>Everything that was acknowledged under other names lies before this position. Unknown: it is still to be measured.</summary>
    public Lsn SafeAt { get; private init; }

    /// <summary>Standbys that have confirmed everything up to <see cref="SafeAt"/>; by name, whatever its case.</summary>
    public ImmutableHashSet<string> Ready { get; private init; } = NoNames;

    /// <summary>When each standby was last seen to stream from here.</summary>
    public ImmutableDictionary<string, Instant> StreamedAt { get; private init; } =
        ImmutableDictionary<string, Instant>.Empty.WithComparers(StringComparer.OrdinalIgnoreCase);

    /// <summary>A step is being carried out, or was by then: readings and pictures from before do not show it. Null: none was.</summary>
    public Instant? SteppedAt { get; private init; }

    /// <summary>A step is being carried out.</summary>
    public bool IsStepping { get; private init; }

    /// <summary><c>/sync</c> as it was when a write of it was begun: until another version is seen, that write has not arrived.</summary>
    public DcsVersion? Overwritten { get; private init; }

    public DistrustedStandbys Distrusted { get; private init; } = DistrustedStandbys.None;

    /// <summary>
    /// A distrusted name may have acknowledged commits, so <c>/sync</c> must name no standby
    /// until they have caught up again.
    /// </summary>
    public bool MustEmptySync { get; private init; }

    private static ImmutableHashSet<string> NoNames { get; } =
        ImmutableHashSet<string>.Empty.WithComparer(StringComparer.OrdinalIgnoreCase);

    /// <summary>How far each standby has confirmed, and since when it stands there although there is more; by name, whatever its case.</summary>
    private ImmutableDictionary<string, (Lsn At, Instant Since)> Moved { get; init; } =
        ImmutableDictionary<string, (Lsn At, Instant Since)>.Empty.WithComparers(StringComparer.OrdinalIgnoreCase);

    /// <summary>It streams, and has confirmed nothing for long although there is more: its host is lost, or it hangs.</summary>
    public bool HasStalled(string name) =>
        Moved.TryGetValue(name, out var moved) && LookedAt >= moved.Since + StallsAfter;

    /// <summary>PostgreSQL itself gives such a connection up after <c>wal_sender_timeout</c>, 60 s. Commits that wait for it need not.</summary>
    private static readonly TimeSpan StallsAfter = TimeSpan.FromSeconds(10);

    private bool IsOfPrimary { get; init; }

    /// <summary>The reading that was looked at last.</summary>
    public Instant LookedAt { get; private init; }

    internal StandbyProgress Looked(SqlReading.Answered sql)
    {
        if (sql.AskedAt == LookedAt)
        {
            return this;
        }

        var confirmed = SyncCandidates.Confirmed(sql);
        var seen = this with
        {
            LookedAt = sql.AskedAt,
            IsOfPrimary = !sql.InRecovery,
            CommitsWait = CommitsWait && sql.SynchronousStandbyNames.Length > 0,
            StreamedAt = StreamedAt.SetItems(
                Present(confirmed, sql).Select(name => KeyValuePair.Create(name, sql.AskedAt))
            ),
            Moved = confirmed.ToImmutableDictionary(
                standby => standby.Key,
                standby => Position(standby.Key, standby.Value, sql),
                StringComparer.OrdinalIgnoreCase
            ),
        };
        if (sql.SynchronousStandbyNames != Names)
        {
            return seen with
            {
                Names = sql.SynchronousStandbyNames,
                InForce = SyncNames.Parse(sql.SynchronousStandbyNames) ?? CommitNames.Off,
                NamesSince = sql.AskedAt,
                AreInForce = false,
                SafeAt = default,
                Ready = NoNames,
            };
        }

        if (sql.AskedAt < NamesSince + UntilAllHaveReloaded)
        {
            return seen;
        }

        seen = seen with { AreInForce = true, CommitsWait = seen.CommitsWait || sql.CheckpointerWaits };
        if (sql.InRecovery || (!seen.CommitsWait && Names.Length > 0))
        {
            return seen with { SafeAt = default, Ready = NoNames };
        }

        var safeAt = SafeAt.IsKnown ? SafeAt : sql.Position;
        return seen with
        {
            SafeAt = safeAt,
            Ready = Ready.Union(confirmed.Where(standby => standby.Value >= safeAt).Select(standby => standby.Key)),
        };
    }

    /// <param name="sync"><c>/sync</c> as it is now; null while the DCS is unreachable.</param>
    internal StandbyProgress Distrusts(DistrustedStandbys distrusted, SyncState? sync, NodeName self)
    {
        var voters = sync is { IsActive: true } ? sync.Voters.Add(sync.Leader.Value).Remove(self.Value) : [];
        var hasAcknowledged = InForce.Names.Any(distrusted.Names.Contains);
        var isEmptied = sync is not null && voters.IsEmpty && !IsStepping && Overwritten != sync.Version;
        var progress = this with
        {
            Distrusted = distrusted,
            MustEmptySync = !isEmptied && (MustEmptySync || hasAcknowledged || voters.Any(distrusted.Names.Contains)),
        };
        return hasAcknowledged ? progress with { SafeAt = default, Ready = NoNames } : progress;
    }

    /// <summary>Who streams. A server that has just become primary has its standbys yet to come: they count as if they had been there.</summary>
    private IEnumerable<string> Present(ImmutableDictionary<string, Lsn> confirmed, SqlReading.Answered sql) =>
        IsOfPrimary || sql.InRecovery
            ? confirmed.Keys
            : confirmed.Keys.Union(
                SyncNames.Parse(sql.SynchronousStandbyNames)?.Names ?? [],
                StringComparer.OrdinalIgnoreCase
            );

    private (Lsn At, Instant Since) Position(string name, Lsn confirmed, SqlReading.Answered sql) =>
        Moved.TryGetValue(name, out var before) && before.At == confirmed && confirmed < sql.Position
            ? before
            : (confirmed, sql.AskedAt);

    /// <summary>
    /// The mode is off, or the server is down. A step that is under way goes on. The standbys of a server that has crashed get the time to come back
    /// to it.
    /// </summary>
    internal StandbyProgress Forgotten() =>
        None with
        {
            IsStepping = IsStepping,
            Overwritten = IsStepping ? Overwritten : null,
            StreamedAt = StreamedAt,
            MustEmptySync = MustEmptySync,
        };

    /// <summary>A server was started. If there are names in its files, its checkpointer reads them before it does anything else.</summary>
    internal StandbyProgress Started() => this with { CommitsWait = true };

    /// <summary>The DCS went back, so the version that was last overwritten may be the current one again.</summary>
    internal StandbyProgress DcsRolledBack() => this with { Overwritten = null };

    internal StandbyProgress Begins(SyncStepBegan began) =>
        this with
        {
            IsStepping = true,
            Overwritten = began.Overwrites,
            NamesWritten = began.Names ?? NamesWritten,
        };

    internal StandbyProgress Ended(SyncStepEnded ended) =>
        this with
        {
            IsStepping = false,
            SteppedAt = ended.At,
            Overwritten = ended.IsWritten ? Overwritten : null,
        };
}

/// <summary>A step of synchronous replication is being carried out.</summary>
/// <param name="Overwrites">The version of <c>/sync</c> that it writes over; null: it sets the server's names.</param>
/// <param name="Names">Those of a primary; null: others, or none.</param>
public sealed record SyncStepBegan(DcsVersion? Overwrites, string? Names = null) : NodeEvent;

/// <summary>It was carried out, or has failed.</summary>
/// <param name="IsWritten">To the store: the picture will show it.</param>
public sealed record SyncStepEnded(bool IsWritten, Instant At) : NodeEvent;
