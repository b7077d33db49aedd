namespace HaAgent.Core.Rules.Sync;

/// <summary>
/// One change to synchronous replication. It must be applied and observed before the next one is planned.
/// </summary>
public closed record SyncStep
{
    /// <summary>Writes <c>/sync</c> with this node as the leader.</summary>
    public sealed record WriteElectionQuorum(SyncElectionQuorum To) : SyncStep;

    /// <summary>Sets <c>synchronous_standby_names</c> and waits until the value is in effect.</summary>
    public sealed record SetCommitQuorum(SyncCommitQuorum To) : SyncStep;
}
