using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;

namespace HaAgent.Core.Node;

/// <summary>Applies the hold and the generation of a cutover to this node. See docs/adr/0069-cutover.md.</summary>
internal static class Generations
{
    /// <summary>Returns the hold of the operation, or the one that follows from a missed generation, or null.</summary>
    public static ClusterHold? GetHold(this NodeView view)
    {
        // A hold that a restored DCS has brought back must not stop a server.
        var isObsolete = view.State.Dcs.Rollback is not null && view.IsRunning();
        if (GetLastCluster(view)?.Operations.Hold is { } hold && hold.Generation > view.State.Data.Record.Generation)
        {
            return isObsolete ? null : hold;
        }

        return view.GetMissedGeneration() is { } missed ? new(missed.Number, missed.Leader, StopsServers: true) : null;
    }

    /// <summary>Returns whether a running restore or upgrade has begun to stop the servers.</summary>
    public static bool IsCuttingOver(this NodeView view) =>
        GetLastCluster(view)?.Operations is { Hold: not null } or { Last: { IsCommitted: true, IsRunning: true } };

    /// <summary>Returns the generation of the cluster if the local data is from an earlier one, or null.</summary>
    public static ClusterGeneration? GetMissedGeneration(this NodeView view)
    {
        // With another system identifier in the DCS, the operator has replaced the cluster by other means.
        if (
            GetLastCluster(view) is not { Operations.Generation: { } generation } cluster
            || cluster.Initialize != generation.SystemIdentifier
        )
        {
            return null;
        }

        var record = view.State.Data.Record;
        var isUnrelated = view.HasSystemIdMismatch() && view.Directory()?.SystemIdentifier != record.SystemIdentifier;
        return generation.Number > record.Generation && !isUnrelated ? generation : null;
    }

    /// <summary>Returns whether the data directory has data of the generation, or is about to get a copy.</summary>
    public static bool CanJoin(NodeView view, ClusterGeneration generation)
    {
        if (view.Directory() is { } directory)
        {
            return directory.SystemIdentifier == generation.SystemIdentifier
                && directory.Checkpoint.Timeline.Value >= generation.Timeline;
        }

        // The operation copies from the leader, because the configured methods may restore a backup of the old data.
        var isLeftToOperation =
            GetLastCluster(view)?.Operations.Last is { IsCommitted: true } last
            && (last.IsRunning || !last.HasFinished(StepAction.StartPrimary));
        return view.Postgres.Directory is DataDirectory.Empty
            && view.IsStoppedAndIdle()
            && (!isLeftToOperation || view.State.Procedure is { ReplacesData: true });
    }

    /// <summary>
    /// Returns whether a DCS rollback has brought back the keys from before the running server's upgrade.
    /// </summary>
    public static bool IsDcsFromBeforeUpgrade(this NodeView view) =>
        view is { State.Dcs.Rollback: not null, Cluster: { HasValidInitialize: true } cluster }
        && cluster.Initialize == view.State.Data.Record.PreviousSystemIdentifier
        && view.IsRunning();

    private static ClusterState? GetLastCluster(NodeView view) => view.Cluster ?? view.State.Dcs.Last;
}
