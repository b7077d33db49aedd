namespace HaAgent.Model.Server;

/// <summary>
/// Whether a replica has the WAL that its copy of a logical slot needs. The needed WAL starts at the slot's
/// <c>restart_lsn</c>.
/// </summary>
public enum SlotWalState
{
    /// <summary>The check failed, or the replica has not yet replayed up to the slot's position.</summary>
    Unknown,

    /// <summary>The replica has all WAL segments and auxiliary files that decoding needs.</summary>
    Complete,

    /// <summary>Segments are missing, and the primary still has them.</summary>
    Fetching,

    /// <summary>Segments are missing, and the primary does not have them either.</summary>
    Unavailable,
}

/// <summary>The result of one attempt to fetch the WAL that a copy of a logical slot needs.</summary>
/// <param name="Problem">What went wrong, for the log; empty if nothing did.</param>
public sealed record SlotWalFetch(SlotWalState State, string Problem = "");
