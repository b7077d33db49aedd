namespace HaAgent.Features.Runbooks.Cutover;

/// <summary>The progress of a <see cref="DataExchange"/>. A rollback passes through the phases in reverse.</summary>
internal enum ExchangePhase
{
    /// <summary>None of the old data is in the work directory. New data may be in preparation there.</summary>
    OldInPlace,

    /// <summary>The old data is moving out of the data directory, or back into it.</summary>
    OldPartlyMoved,

    /// <summary>All old data has left the data directory. It may have been damaged or missing before.</summary>
    OldMovedOut,

    /// <summary>The new data has been in the data directory, and may have changed the files that it shares.</summary>
    NewInstalled,
}

/// <summary>The state of a <see cref="DataExchange"/>, as its work directory shows it.</summary>
/// <param name="MustKeepOld">Whether only the operator may delete the old data, as after a restore.</param>
/// <param name="NewDataHash">
/// The hash of the new data's control file, which each start of a server changes. Null until that data is complete.
/// </param>
internal readonly record struct ExchangeState(ExchangePhase Phase, bool MustKeepOld, string? NewDataHash)
{
    public bool IsOldMovedOut => Phase is ExchangePhase.OldMovedOut or ExchangePhase.NewInstalled;
}
