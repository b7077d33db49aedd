using System.Collections.Immutable;
using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>What this node knows of its PostgreSQL besides the last reading: what it was, what was done to it, what it was told.</summary>
public sealed record ServerState
{
    /// <summary>What it was last known, started or told to be. Decides when it cannot be asked.</summary>
    public LocalRole Role { get; private init; } = LocalRole.Unknown;

    /// <summary>A promotion was issued to the running postmaster.</summary>
    public bool IsPromotionIssued { get; private init; }

    /// <summary>
    /// The predecessor of this agent may have issued a promotion to the server that was found running: until that server is seen to be
    /// primary, or is gone, it counts as one that may become writable.
    /// </summary>
    public bool MayBePromoting { get; private init; }

    /// <summary>The server that was last seen running, and the data directory that it was first seen with.</summary>
    public (int Pid, FileIdentity Directory) Served { get; private init; }

    /// <summary>
    /// What lies at the data directory's path is not what the server ran from, and this agent did not put it there: a mount that came
    /// back, or somebody's copy. It may be older than what was acknowledged.
    /// </summary>
    public bool IsDirectoryReplaced { get; private init; }

    /// <summary>A ladder that makes the local server unable to write is under way; nothing else touches the server.</summary>
    public bool IsBeingFenced { get; private init; }

    /// <summary>The server was stopped by a fence while the store was silent: it may serve reads again, following nobody.</summary>
    public bool WasFencedInSilence { get; private init; }

    /// <summary>The last stop was this agent's own doing, so a missing process is no crash.</summary>
    public bool WasStoppedByAgent { get; private init; }

    /// <summary>When a start last failed, as what, and what was said.</summary>
    public StartFailure? StartFailed { get; private init; }

    /// <summary>When this agent last started the server as primary; null: it did not, or that server has ended.</summary>
    public Instant? PrimaryStartedAt { get; private init; }

    /// <summary>How often in a row such a server has ended by itself within a <c>ttl</c> of its start.</summary>
    public int ShortLives { get; private init; }

    /// <summary>Creating or repairing the data directory last failed then.</summary>
    public Instant? RepairFailedAt { get; private init; }

    public FailedCopies FailedCopies { get; private init; }

    /// <summary>Some role was established in this process: a missing server is a crash, not a server that never ran.</summary>
    public bool HasAnswered { get; private init; }

    /// <summary>Since when the server is up and takes no connections; null while it does, or is not there.</summary>
    public Instant? StartingSince { get; private init; }

    /// <summary>Parameters that wait for a restart of PostgreSQL.</summary>
    public ImmutableArray<PendingParameter> PendingRestart { get; private init; } = [];

    /// <summary>What the running server was last told to be; null: nothing yet since its start.</summary>
    public AppliedConfiguration? Applied { get; private init; }

    /// <summary>When it was last told to stream from another server than before.</summary>
    public Instant? FollowsAnotherSince { get; private init; }

    /// <summary>
    /// The last of the operator's reloads that the running server has heard of, or that came before its start. Null: it was found
    /// running, and what it was told by whom is not known.
    /// </summary>
    public long? ReloadsTold { get; private init; }

    /// <summary>A restarted agent found no server: that is no crash.</summary>
    internal ServerState FoundStopped() => this with { WasStoppedByAgent = true };

    /// <summary>A restarted agent found a server.</summary>
    /// <param name="mayBePromoting">It looks like a standby, and a deadline was left for a primary.</param>
    internal ServerState FoundRunning(bool mayBePromoting) => this with { MayBePromoting = mayBePromoting };

    /// <summary>It runs, from this directory.</summary>
    internal ServerState Runs(int pid, FileIdentity directory) =>
        Served.Pid == pid && Served.Directory.IsKnown
            ? this
            : this with
            {
                Served = (pid, directory),
                IsDirectoryReplaced = false,
                PendingRestart = Served.Pid == pid ? PendingRestart : [], // it has read everything
            };

    /// <summary>Nothing runs, and another directory lies where the server's was. Once: what is found out about it holds until it changes again.</summary>
    internal ServerState Lost(FileIdentity nowThere, bool isOwnWork) =>
        this with
        {
            Served = (0, nowThere),
            IsDirectoryReplaced = !isOwnWork,
        };

    /// <summary>No server runs.</summary>
    internal ServerState WentDown(long reloads) =>
        this with
        {
            Role = LocalRole.Unknown,
            IsPromotionIssued = false,
            MayBePromoting = false,
            Applied = null,
            ReloadsTold = reloads,
            StartingSince = null,
        };

    /// <summary>One that this agent had started as primary has ended. If it comes up and dies again and again it must not keep the lead for ever.</summary>
    internal ServerState PrimaryEnded(Instant at, TimeSpan shortLife) =>
        PrimaryStartedAt is not { } started
            ? this
            : this with
            {
                PrimaryStartedAt = null,
                ShortLives = WasStoppedByAgent || at >= started + shortLife ? 0 : ShortLives + 1,
            };

    /// <summary>It is up, and takes no connections yet.</summary>
    internal ServerState BeganToStart(Instant at) => this with { StartingSince = StartingSince ?? at };

    /// <summary>It answers.</summary>
    internal ServerState Answers(bool inRecovery)
    {
        var answering = this with
        {
            HasAnswered = true,
            WasStoppedByAgent = false,
            StartFailed = null,
            StartingSince = null,
            FailedCopies = default,
        };
        return !inRecovery
                ? answering with
                {
                    Role = LocalRole.Primary,
                    IsPromotionIssued = false,
                    MayBePromoting = false,
                }
            // A promotion that was issued may take effect at any moment: until it is seen to have, count it as writable.
            : IsPromotionIssued ? answering
            : answering with { Role = LocalRole.Replica };
    }

    /// <summary>It is about to be promoted, or started as primary.</summary>
    internal ServerState BecomesWritable(bool byPromotion) =>
        this with
        {
            Role = LocalRole.Primary,
            IsPromotionIssued = byPromotion,
        };

    internal ServerState PromotionFailed() => this with { IsPromotionIssued = false };

    /// <summary>It comes up, or did.</summary>
    internal ServerState Started(bool asPrimary, Instant at) =>
        this with
        {
            StartFailed = null,
            WasFencedInSilence = false,
            WasStoppedByAgent = false,
            Role = asPrimary ? LocalRole.Primary : LocalRole.Replica,
            PrimaryStartedAt = asPrimary ? at : null,
            ShortLives = asPrimary ? ShortLives : 0,
        };

    internal ServerState DidNotStart(bool asPrimary, string detail, Instant at) =>
        this with
        {
            StartFailed = new(at, asPrimary, detail),
        };

    /// <summary>Nothing that failed before holds up what comes now.</summary>
    internal ServerState MayTryAgain() => MayStartAgain().MayRepair();

    /// <summary>It may be started again at once: another leads.</summary>
    internal ServerState MayStartAgain() => this with { StartFailed = null, FailedCopies = default };

    internal ServerState Stopped() => this with { WasStoppedByAgent = true };

    /// <summary>It was started on a copy of another's data.</summary>
    internal ServerState StartedOnCopy() =>
        this with
        {
            WasStoppedByAgent = false,
            Role = LocalRole.Replica,
            FailedCopies = default,
        };

    internal ServerState FenceBegun() => this with { IsBeingFenced = true };

    internal ServerState FenceEnded(bool inSilence) =>
        this with
        {
            IsBeingFenced = false,
            WasFencedInSilence = inSilence,
            WasStoppedByAgent = true,
        };

    /// <summary>This node leads: a fence that came before is over and done with.</summary>
    internal ServerState Leads() => this with { WasFencedInSilence = false };

    internal ServerState RepairFailed(Instant at) => this with { RepairFailedAt = at };

    internal ServerState CopyFailed(Instant at, NodeName leader, TimeSpan took, TimeSpan loopWait) =>
        RepairFailed(at) with
        {
            FailedCopies = FailedCopies.AndAnother(leader, took, loopWait),
        };

    /// <summary>The next attempt to repair or to copy may begin at once.</summary>
    internal ServerState MayRepair() => this with { RepairFailedAt = null };

    /// <summary>Its files may name what it is about to be told, however that ends.</summary>
    internal ServerState ConfigurationBegun() =>
        this with
        {
            Applied = Applied is { } applied ? applied with { IsDoubtful = true } : null,
        };

    internal ServerState Configured(ConfigurationApplied applied)
    {
        var (configuration, result) = (applied.Configuration, applied.Result);
        return this with
        {
            Applied = result.Done ? configuration : Applied,
            FollowsAnotherSince =
                result.Done && configuration.Follow is { } source && source != Applied?.Follow
                    ? applied.At
                    : FollowsAnotherSince,
            ReloadsTold = result.Reloaded ? applied.Reloads : ReloadsTold,
            PendingRestart = result.Done ? result.PendingRestart : PendingRestart,
        };
    }
}

/// <summary>What the local server is, as far as it matters for safety.</summary>
public enum LocalRole
{
    /// <summary>Never learnt: treated as possibly writable (S6).</summary>
    Unknown,
    Replica,
    Primary,
}

public sealed record StartFailure(Instant At, bool AsPrimary, string Detail);
