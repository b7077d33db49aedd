using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>The questions that rows ask, each with one answer.</summary>
internal static class NodeFacts
{
    /// <summary>How long a guard may be missing; on a starved machine a start takes seconds.</summary>
    public static readonly TimeSpan GuardPatience = TimeSpan.FromSeconds(20);

    public static bool Paused(this NodeView v) => v.Settings.Pause;

    public static bool StoreIsSilent(this NodeView v) => v.Dcs is DcsReading.Silent;

    public static bool HasKey(this NodeView v) => v.Cluster is { Leader: { } leader } && leader.Name == v.Self;

    public static bool LeaderIsAnother(this NodeView v) => v.Cluster is { Leader: { } leader } && leader.Name != v.Self;

    public static bool Unlocked(this NodeView v) => v.Cluster is { Leader: null };

    /// <summary>
    /// Nobody has led for a <c>ttl</c> in which the store answered, and knew this node: who can reach it has written itself down by now.
    /// </summary>
    public static bool IsLongUnled(this NodeView v) =>
        v.Unlocked()
        && v.State.Store.KnownSince is { } since
        && v.At >= Instant.Max(since, v.State.Store.Loss?.At ?? since) + v.Settings.Ttl;

    public static NodeName LeaderName(this NodeView v) => v.Cluster?.LeaderName ?? NodeName.Nobody;

    public static bool HasLease(this NodeView v) =>
        v.State.Leadership.Authority is NodeAuthority.Lease lease && !lease.HasRunOut(v.At) && !v.Guard.Fired;

    /// <summary>By its lease or, while the store is silent, by the word of all members.</summary>
    public static bool MayStillLead(this NodeView v) =>
        v.State.Leadership is { IsUnbroken: true } held && !held.Authority.HasRunOut(v.At) && !v.Guard.Fired;

    /// <summary>An outage of the store ends the members' own keys, too. By now they had the time to write them again.</summary>
    public static bool ListsAllMembers(this NodeView v) =>
        v.State.Store.KnownSince is { } since && v.At >= since + v.Settings.Ttl;

    public static bool Running(this NodeView v) => v.Postgres.IsRunning;

    public static SqlReading.Answered? Sql(this NodeView v) =>
        v.Running() ? v.Postgres.Sql as SqlReading.Answered : null;

    public static DataDirectory.Initialized? Directory(this NodeView v) =>
        v.Postgres.Directory as DataDirectory.Initialized;

    /// <summary>Running, and known not to be in recovery; or not to be asked just now, and known to have been primary.</summary>
    public static bool IsPrimary(this NodeView v) =>
        v.Running() && (v.Sql() is { } sql ? !sql.InRecovery : v.State.Server.Role == LocalRole.Primary);

    public static bool IsReplica(this NodeView v) => v.Sql() is { InRecovery: true };

    /// <summary>
    /// A server that accepts writes now, or may come to do so without being told again. What is not known counts as
    /// writable (S6). A server whose control file says "shut down" only lingers.
    /// </summary>
    public static bool MayBeWritable(this NodeView v)
    {
        if (!v.Running() || v.IsShuttingDown())
        {
            return false;
        }

        return v.Sql() is { InRecovery: false }
            || v.State.Server.Role == LocalRole.Primary
            || v.State.Server.MayBePromoting
            || (
                v.State.Server.Role == LocalRole.Unknown
                && v.Sql() is null
                && !v.IsBeingStartedAsReplica()
                && v.Directory() is not { HasStandbySignal: true }
            );
    }

    /// <summary>The very server that was stopped for a hand-over, whose control file says "shut down", is not gone yet.</summary>
    public static bool IsShuttingDown(this NodeView v) =>
        v.State.Operation?.DownSince is { } downAt
        && v.Postgres.Process is ServerProcess.Running { Since: var since }
        && since < downAt;

    /// <summary>This agent wrote the signal file and is starting the server with it; the reading of the directory may be older.</summary>
    private static bool IsBeingStartedAsReplica(this NodeView v) =>
        v.Job is { Spec: JobSpec.StartReplica or JobSpec.BaseBackup };

    /// <summary>No server runs here, and nothing is under way that could bring one up.</summary>
    public static bool NothingComesUp(this NodeView v) =>
        !v.Running() && v.Job is null && !v.State.Server.IsBeingFenced;

    /// <summary>
    /// What may be started as primary again: the data directory that the server ran from. The reading of what lies there may be older
    /// than the server's end, for a mount can do both at once.
    /// </summary>
    public static FileIdentity LedFrom(this NodeView v) =>
        v.State.Server.Served.Directory.IsKnown ? v.State.Server.Served.Directory : v.Directory()?.Identity ?? default;

    /// <summary>The server here belongs to another cluster than the one in the store: it has nothing to say there.</summary>
    public static bool IsForeignCluster(this NodeView v) =>
        v.IsNamedOtherwise()
        && v.Directory() is { Unfinished: false }
        && v.State.Operation is not { CreatesCluster: true };

    /// <summary>The store names a cluster, and not the one of the server here.</summary>
    public static bool IsNamedOtherwise(this NodeView v) =>
        v.Cluster is { HasValidInitialize: true } cluster
        && v.Directory() is { } directory
        && cluster.Initialize != directory.SystemIdentifier;

    /// <summary>What lies here is a server of this cluster, whole, and of a history that may be continued as it is.</summary>
    public static bool MayBeStarted(this NodeView v) =>
        v.Directory() is { Damaged: false, Unfinished: false }
        && !v.State.Server.IsDirectoryReplaced
        && !v.HasLeftHistory()
        && !v.IsForeignCluster();

    /// <summary>A time of the wall clock as an instant of this view.</summary>
    public static Instant InstantOf(this NodeView v, DateTimeOffset at) => v.At + (at - v.Utc);

    /// <summary>How late what is scheduled may begin.</summary>
    public static TimeSpan ScheduleSlack(this NodeView v) => v.Settings.LoopWait * 1.5;

    /// <summary>For so long that starting one is known to fail.</summary>
    public static bool GuardIsGone(this NodeView v) =>
        v.Guard.MissingSince is { } since && v.At >= since + GuardPatience;

    /// <summary>Nobody would end the server if this agent were stopped now; null: somebody would, as far as the operator asks for it.</summary>
    public static Reason? WhyUnguarded(this NodeView v) =>
        v.GuardIsGone() ? ReasonId.NoGuard
        : v.Guard.WatchdogProblem is { } problem ? new Reason(ReasonId.WatchdogUnusable, new() { Text = problem })
        : null;

    public static bool RenewalDue(this NodeView v) => v.At >= v.State.Leadership.RenewAt;

    public static Lsn Position(this NodeView v) => v.Sql()?.Position ?? Lsn.Unknown;

    public static Timeline Timeline(this NodeView v) => v.Sql()?.Timeline ?? Model.Timeline.Unknown;

    /// <summary>An unscheduled request that this version can act on.</summary>
    public static FailoverRequest? Request(this NodeView v) =>
        v.Cluster is { Failover: { IsPresent: true, IsScheduled: false } request } && !v.HasStaleRequest()
            ? request
            : null;

    /// <summary>A rollback of the DCS has brought back the request in <c>/failover</c>.</summary>
    public static bool HasStaleRequest(this NodeView v) =>
        v.State.Store.Rollback?.StaleRequest is { } stale && v.Cluster?.Failover.Version == stale;

    public static bool RequestNamesMe(this NodeView v) => v.Request() is { } request && request.Candidate == v.Self;

    /// <summary>The leader as somebody to connect to; null when it publishes no address.</summary>
    public static Server.Upstream? LeaderUpstream(this NodeView v) =>
        v.LeaderIsAnother() && v.Cluster?.LeaderMember is { ConnUrl: { } url } member ? new(member.Name, url) : null;

    /// <summary>The primary outside that the whole cluster follows; null: it has one of its own, and all below is about that one.</summary>
    public static Server.Upstream? Remote(this NodeView v) =>
        v.Settings.Standby is { } standby
            ? new(
                new(standby.Address.Length > 0 ? standby.Address : "the archive"),
                standby.Address.Length > 0 ? $"postgres://{standby.Address}" : "",
                standby
            )
            : null;

    /// <summary>This node leads a standby cluster: it follows the remote primary, and the others follow it.</summary>
    public static bool LeadsStandbyCluster(this NodeView v) =>
        v.Settings.Standby is not null && (v.HasKey() || (v.StoreIsSilent() && v.HasLease()));

    /// <summary>Whom a replica is to stream from, by its tags and by who leads; null: nobody.</summary>
    /// <remarks>A server with a timeline of its own under the leader's number takes nothing from it: that WAL would hide where the two have parted.</remarks>
    public static Server.Upstream? Upstream(this NodeView v)
    {
        var tags = v.Settings.Tags;
        if (tags.NoStream || v.HasTwinTimeline() || v.Cluster is not { } cluster)
        {
            return null;
        }

        if (v.Remote() is { } remote && (v.HasKey() || (v.Unlocked() && !v.Paused())))
        {
            return remote;
        }

        if (
            !tags.ReplicateFrom.IsNobody
            && tags.ReplicateFrom != v.Self
            && cluster.Find(tags.ReplicateFrom) is { ConnUrl: { } url } source
        )
        {
            return new(source.Name, url);
        }

        return v.LeaderUpstream();
    }

    /// <summary>The leader as a running primary that tells so itself.</summary>
    public static bool LeaderIsRunningPrimary(this NodeView v) =>
        v.LeaderIsAnother() && v.Cluster?.LeaderMember is { IsRunning: true, IsPrimaryByRole: true, ConnUrl: not null };

    /// <summary>
    /// The primary whose history the local one is measured by, and repaired from (S5): the leader, as far as it tells that it is one. In a standby cluster it
    /// is the remote one, which tells nobody: each step that changes or removes data asks it itself. Null: there is none.
    /// </summary>
    public static Server.Upstream? RunningPrimary(this NodeView v) =>
        v.Remote() is { } remote
            ? remote.HasAddress && v.Cluster is not null
                ? remote
                : null
            : v.LeaderIsRunningPrimary()
                ? v.LeaderUpstream()
                : null;

    /// <summary>The local history has left the cluster's, or a rewind has failed: leading with it would lose what the others have.</summary>
    public static bool HasLeftHistory(this NodeView v) =>
        v.State.Lineage.State is RewindState.Needed or RewindState.Failed;

    /// <summary>
    /// The newest timeline of which the data directory has a checkpoint or, while no server runs, WAL.
    /// </summary>
    public static Timeline DirectoryTimeline(this NodeView v) =>
        v.Directory() is { } directory
            ? Model.Timeline.Max(directory.Checkpoint.Timeline, directory.WalEnd?.Timeline ?? default)
            : Model.Timeline.Unknown;

    /// <summary>The local history may hold commits that no leader has decided to replace.</summary>
    public static bool HasNewerHistory(this NodeView v) =>
        v.State.Data.Record.HasNewerHistory
        || (
            v.Remote() is null
            && v.LeaderIsRunningPrimary()
            && v.Cluster?.LeaderMember?.Timeline is { IsKnown: true } leaders
            && v.DirectoryTimeline() > leaders
        );

    public static bool HasTwinTimeline(this NodeView v) =>
        v.State is { Lineage.State: RewindState.Failed, Lineage.HasTwin: true };

    public static bool IsStartingUp(this NodeView v) => v.Running() && v.Postgres.Sql is SqlReading.Rejecting;

    /// <summary>It is coming up as a standby, and cannot come up as anything else.</summary>
    public static bool IsStartingStandby(this NodeView v) =>
        v.IsStartingUp()
        && v.State is { Server.Role: not LocalRole.Primary, Server.MayBePromoting: false }
        && v.Directory() is { HasStandbySignal: true };

    public static bool BackingOff(this NodeView v, Instant? failedAt) =>
        failedAt is { } at && v.At < at + v.Settings.LoopWait;
}
