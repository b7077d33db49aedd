using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Server;

/// <summary>Work on the local server that outlasts a turn. It holds no policy; what it needs to know is in here.</summary>
public abstract record JobSpec
{
    /// <summary>What Patroni's tools wait for by name.</summary>
    public const string Restart = "restart";
    public const string Reinitialize = "reinitialize";

    private JobSpec() { }

    /// <summary>As Patroni's tools know it: part of log lines and of refusals.</summary>
    public abstract string Label { get; }

    /// <summary>
    /// It can be made again. What becomes writable is left to finish, and so is a rewind: half of either is worse than none.
    /// </summary>
    public bool MayBeCut =>
        this
            is BaseBackup
                or Compare
                or StartReplica
                or Bootstrap
                or PrePromote
                or CopySlots
                or ReceiveRest
                or CheckPromotion;

    /// <summary>It makes a server that accepts writes. In a standby cluster the runner of jobs refuses it, whatever was decided.</summary>
    public bool MakesWritable => this is Bootstrap or StartPrimary or Promote;

    /// <summary>Make a new cluster: initdb, first start, users.</summary>
    /// <param name="CommitNames"><c>synchronous_standby_names</c> from the first start on; null: the mode is off.</param>
    public sealed record Bootstrap(string? CommitNames = null) : JobSpec
    {
        public override string Label => "bootstrap";
    }

    /// <summary>A copy by one of the configured methods, then the first start as a replica.</summary>
    /// <param name="Source">Null: nobody leads, and a method is used that needs no other server.</param>
    /// <param name="Asked">An operator asked for it.</param>
    /// <param name="Plain">By pg_basebackup, whatever is configured.</param>
    /// <param name="SystemIdentifier">Of the cluster that it must be a copy of; empty: not known.</param>
    public sealed record BaseBackup(
        Upstream? Source,
        bool SourceLeads,
        bool Asked = false,
        bool Plain = false,
        string SystemIdentifier = ""
    ) : JobSpec
    {
        public override string Label =>
            Asked ? Reinitialize
            : Source is null ? "bootstrap (without leader)"
            : Source.Remote is not null ? "bootstrap_standby_leader"
            : $"bootstrap from {(SourceLeads ? "leader" : "replica")} '{Source.Name}'";
    }

    /// <summary>Start writable, under an authority that holds until <paramref name="NotAfter"/>.</summary>
    /// <param name="Directory">The data directory that this was decided for.</param>
    /// <param name="CommitNames"><c>synchronous_standby_names</c> from the first commit on; null: as it was, or the mode is off.</param>
    public sealed record StartPrimary(
        Instant NotAfter,
        TimeSpan Timeout,
        string Why,
        FileIdentity Directory = default,
        string? CommitNames = null
    ) : JobSpec
    {
        public override string Label => Why;
    }

    /// <param name="Directory">As for <see cref="StartPrimary"/>: the server may be promoted for what it had before. The default: whatever lies there.</param>
    public sealed record StartReplica(Upstream? Follow, TimeSpan Timeout, string Why, FileIdentity Directory = default)
        : JobSpec
    {
        public override string Label => Why;
    }

    /// <summary>Ask the operator's <c>pre_promote</c> script.</summary>
    /// <param name="Request">The failover request that was seen when it was begun: a later one may be for another node.</param>
    public sealed record PrePromote(ImmutableArray<string> Command, TimeSpan Limit, DcsVersion Request) : JobSpec
    {
        public override string Label => "promote"; // part of it, for who waits for it
    }

    /// <summary>Receive what the remote primary of a former standby cluster has written last, as long as WAL arrives.</summary>
    public sealed record ReceiveRest(Upstream Remote) : JobSpec
    {
        public override string Label => $"receiving the last records of {Remote.Name}";
    }

    /// <summary>Like <see cref="ReceiveRest"/>, but for an operator, before the section is removed.</summary>
    /// <param name="RequestId">The request that gets the result.</param>
    public sealed record CheckPromotion(Upstream Source, long RequestId) : JobSpec
    {
        public override string Label => $"checking for missing commits of {Source.Name}";
    }

    /// <param name="Next">The number that the new timeline is to have.</param>
    /// <param name="CommitNames"><c>synchronous_standby_names</c> from the first commit on; null: the mode is off.</param>
    public sealed record Promote(Timeline Next, Instant NotAfter, string? CommitNames = null) : JobSpec
    {
        public override string Label => "promote";
    }

    /// <summary>Checkpoint, then an orderly stop, up to the moment when nothing more can be written.</summary>
    /// <param name="Limit">A stop that takes longer is ended at once; null: it takes as long as it takes.</param>
    public sealed record StopForHandOver(
        NodeName Candidate,
        bool ForShutdown,
        bool Manual,
        Cluster.DcsVersion Request,
        TimeSpan? Limit = null
    ) : JobSpec
    {
        public override string Label =>
            ForShutdown ? "shutdown"
            : Manual ? "manual failover: demote"
            : "switchover: demote";
    }

    /// <summary>An orderly stop of a server that is to be started again.</summary>
    /// <param name="Checkpoint">Write first what the stop would have to write.</param>
    /// <param name="Limit">A stop that takes longer is ended at once; null: it takes as long as it takes.</param>
    public sealed record StopForRestart(bool Checkpoint, TimeSpan? Limit = null) : JobSpec
    {
        public override string Label => Restart;
    }

    /// <summary>
    /// Checkpoint, then an orderly stop of a primary whose cluster is to follow another one. It takes as long as somebody still receives or archives what was
    /// written last.
    /// </summary>
    public sealed record StopForDemotion : JobSpec
    {
        public override string Label => "demoting to a standby cluster";
    }

    /// <summary>A stop of a server that nobody writes to.</summary>
    /// <param name="AtOnce">Nothing is left that an orderly stop could still do.</param>
    /// <param name="IsDown">It has stopped in order, and its last processes linger: an archiver, or what sends to a replica.</param>
    public sealed record Stop(string Why, bool AtOnce = false, bool IsDown = false) : JobSpec
    {
        public override string Label => Why;
    }

    /// <summary>Find out whether the local history has left the leader's.</summary>
    public sealed record Compare(Upstream Leader) : JobSpec
    {
        public override string Label => $"comparing timelines with {Leader.Name}";
    }

    public sealed record Rewind(Upstream Leader) : JobSpec
    {
        public override string Label => $"running pg_rewind from {Leader.Name}";
    }

    /// <summary>Stop a replica, and put copies of the leader's logical slots in place. The rules start it again.</summary>
    public sealed record CopySlots(Upstream Leader, ImmutableArray<PermanentSlot> Slots) : JobSpec
    {
        public override string Label => "copy_logical_slots";
    }

    /// <summary>Remove or move aside the data directory, so that a new one can be made.</summary>
    /// <param name="Leader">Who must be found to be the running primary first; null only for what this agent never finished.</param>
    /// <param name="SystemIdentifier">Of the cluster whose primary that must be; empty: of what lies here.</param>
    public sealed record Discard(DiscardReason Reason, Upstream? Leader, string SystemIdentifier = "") : JobSpec
    {
        public override string Label =>
            Reason switch
            {
                DiscardReason.CreationFailed => "cleaning up an unfinished data directory",
                DiscardReason.Requested => Reinitialize,
                _ => "reinitializing due to diverged timelines",
            };
    }
}

/// <summary>What a destructive phase asks leave for. Granted by the loop from a fresh view (S5, S6).</summary>
public enum PermitKind
{
    /// <summary>Change the data directory to match the leader's.</summary>
    RewindDataDirectory,

    /// <summary>Remove a data directory that has served this cluster.</summary>
    DiscardDataDirectory,
}

/// <summary>How a job ended.</summary>
public abstract record JobResult
{
    private JobResult() { }

    public sealed record Done : JobResult;

    public sealed record Failed(string Detail) : JobResult;

    public sealed record Cancelled : JobResult;

    public sealed record Started(StartOutcome Outcome, string Detail) : JobResult;

    /// <summary>The server can write no more; its last word.</summary>
    public sealed record Down(ControlFacts Facts, ImmutableArray<NodeName> Streamed, bool Exited) : JobResult;

    public sealed record Compared(DivergenceFacts Facts) : JobResult;

    public sealed record Rewound(RewindOutcome Outcome, string Detail) : JobResult;
}
