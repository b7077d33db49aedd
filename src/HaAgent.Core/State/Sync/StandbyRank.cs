namespace HaAgent.Core.State.Sync;

/// <summary>How well a standby confirms WAL, best first. The rank takes precedence over tags and sites.</summary>
internal enum StandbyRank
{
    Healthy,

    /// <summary>It is synchronous, has stalled briefly, and may be replaced by a fast exchange.</summary>
    Blocking,

    /// <summary>It is not synchronous, and lacks the awaited WAL or cannot be promoted.</summary>
    Unsuitable,

    /// <summary>It has confirmed no WAL for <see cref="WalSenderProgress.StallTimeout"/>.</summary>
    Stalled,

    /// <summary>It is not synchronous and does not advance, so choosing it would only empty <c>/sync</c>.</summary>
    NotAdvancing,
}
