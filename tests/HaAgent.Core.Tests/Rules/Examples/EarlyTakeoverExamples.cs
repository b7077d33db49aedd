using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a synchronous standby whose leader's host does not respond.</summary>
internal static class EarlyTakeoverExamples
{
    private static readonly HostsProbed Failed = new(
        new("a"),
        Challenge: new(77),
        IsReachable: false,
        HasReadDcs: true,
        Given.Now,
        Given.Now
    )
    {
        Received = Given.DefaultLsn,
    };

    public static readonly RuleExample[] All =
    [
        Expect<Decision.TakeOverLock>(ReasonId.TakingOverEarly, "No member has answered the challenge", After(Failed)),
        Expect<Decision.Wait>(
            ReasonId.EarlyTakeoverObserved,
            "An early takeover is only observed",
            After(Failed).WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.Observe })
        ),
        Expect<Decision.Fence>(
            ReasonId.ReplacedByEarlyTakeover,
            "An operator has given the leader key back to a deposed primary",
            Deposed(Given.Primary())
        ),
        Expect<Decision.Fence>(
            ReasonId.ReplacedByEarlyTakeover,
            "A deposed primary finds the lock free during a pause",
            Deposed(Given.Primary().Paused().WithoutLeader())
        ),
        Expect<Decision.Fence>(
            ReasonId.ReplacedByEarlyTakeover,
            "A deposed primary cannot be queried",
            Deposed(Given.Primary().Paused().NotResponding())
        ),
        Expect<Decision.Wait>(
            ReasonId.ReplacedByEarlyTakeover,
            "A deposed primary stays stopped during a pause",
            Deposed(Given.Stopped("a").WithLeader("b").Paused())
        ),
        Expect<Decision.Wait>(
            ReasonId.Leading,
            "The primary was deposed on another timeline",
            Deposed(Given.Primary(), timeline: 2)
        ),
        Expect<Decision.Wait>(
            ReasonId.Leading,
            "The primary was deposed before a major upgrade",
            Deposed(Given.Primary(), systemId: "7000000000000000009")
        ),
        Expect<Decision.Wait>(
            ReasonId.EarlyTakeoverObserved,
            "The takeover was turned on after the leader had been cut off",
            Change(After(Failed), "a", leader => leader with { ObservesTakeover = true })
        ),
        StopsWhenCutOff("for no standby", sql => sql with { SynchronousStandbyNames = "" }),
        StopsWhenCutOff("for another standby", sql => sql with { SynchronousStandbyNames = "c" }),
        StopsWhenCutOff("for any standby", sql => sql with { SynchronousStandbyNames = "ANY 1 (b,c)" }),
        StopsWhenCutOff("for a wildcard", sql => sql with { SynchronousStandbyNames = "*" }),
        StopsWhenCutOff("only for the local disk", sql => sql with { SynchronousCommit = "local" }),
        StopsWhenCutOff("only for some roles", sql => sql with { HasLocalCommitOverride = true }),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "The commits of a leader that is cut off still wait",
            CutOff(sql => sql)
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "A leader that has not consented is cut off, and its commits do not wait",
            CutOff(sql => sql with { HasLocalCommitOverride = true }, status: "there is a logical slot")
        ),
        Expect<Decision.Wait>(
            ReasonId.FailsafeActive,
            "The commits do not wait, but all members have promised not to take over",
            CutOff(sql => sql with { HasLocalCommitOverride = true }).WithFailsafeAuthority(TimeSpan.Zero)
        ),
        KeepsFollowing(
            "the challenge was answered",
            After(Failed).WithCluster(c => c with { ChallengeVersion = default })
        ),
        KeepsFollowing("the challenge is newer than the probes", After(Failed with { Challenge = default })),
        KeepsFollowing("there are two synchronous standbys", After(Failed).WithSyncStandbys(0, "b", "c")),
        KeepsFollowing("WAL still arrives", After(Failed with { Received = new Lsn(Given.DefaultLsn.Value + 1) })),
        KeepsFollowing(
            "the standby has not shown whether WAL arrives",
            After(Failed with { Received = null }).WithState(s => s.Apply(Failed with { Received = null }))
        ),
        KeepsFollowing("the DCS is stalled", After(Failed with { HasReadDcs = false })),
        KeepsFollowing("the probes are old", After(Failed with { EndedAt = Given.Now - TimeSpan.FromSeconds(2) })),
        KeepsFollowing("the probes concern an earlier leader", After(Failed with { Leader = new("c") })),
        KeepsFollowing("the leader has not consented", After(Failed, status: "there is a logical slot")),
        KeepsFollowing("this standby is asynchronous", After(Failed).WithSyncStandbys(0, "c")),
        KeepsFollowing("commits wait for a quorum", After(Failed).WithSyncStandbys(1, "b", "c")),
        KeepsFollowing("a pre_promote script could refuse", After(Failed).WithPrePromoteScript()),
        KeepsFollowing("the lease guard is missing", After(Failed).WithGuard(g => g with { MissingSince = Given.Now })),
        KeepsFollowing("replay is far behind", ChangeSql(After(Failed), sql => sql with { Received = new(1UL << 32) })),
        KeepsFollowing(
            "strict mode has no replica that keeps up",
            Strict(c => c with { ReplicationState = default, Position = new(1) })
        ),
        KeepsFollowing(
            "strict mode cannot use the replica",
            Strict(c => c with { Tags = c.Tags with { NoSync = true } })
        ),
        Expect<Decision.TakeOverLock>(
            ReasonId.TakingOverEarly,
            "Strict mode can use the old primary after a rewind",
            Change(Strict(c => c with { ReplicationState = default, Position = new(1) }), "a", a =>
                a with
                {
                    Tags = a.Tags with { NoSync = false },
                }
            )
        ),
        Expect<Decision.TakeOverLock>(ReasonId.TakingOverEarly, "Strict mode can use the replica", Strict(c => c)),
        KeepsFollowing("the cluster is paused", After(Failed).Paused()),
        KeepsFollowing("a failsafe promise is active", After(Failed).WithFailsafePromise(TimeSpan.FromSeconds(9))),
        KeepsFollowing("this standby has nofailover", After(Failed).WithTags(tags => tags.WithNoFailover())),
        KeepsFollowing(
            "the DCS was rolled back",
            Change(After(Failed), "c", m => m with { ReportsDcsRollback = true })
        ),
        KeepsFollowing(
            "a member runs Patroni",
            Change(After(Failed), "c", m => m with { RunsHaAgent = false })
                .With(view => view with { State = StateAfter.Readings(view) })
        ),
        Expect<JobSpec.Promote>(
            ReasonId.Promoting,
            "The deposed leader has written its member key again",
            Given
                .Replica()
                .WithSyncStandbys(0, "b")
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithOldPrimaryRunning()
                .WithLockOrigin(LockOrigin.EarlyTakeover)
                .WithReservedTimeline()
                .WithState(s => s with { Replication = s.Replication.WithServerStarted() })
        ),
    ];

    private static RuleExample KeepsFollowing(string cause, Given given) =>
        Expect<Decision.Wait>(ReasonId.Following, $"There is no early takeover, because {cause}", given);

    private static RuleExample StopsWhenCutOff(string awaited, Func<SqlReading.Answered, SqlReading.Answered> change) =>
        Expect<Decision.Fence>(
            ReasonId.CommitsDoNotWait,
            $"A leader that has consented is cut off, and its commits wait {awaited}",
            CutOff(change)
        );

    private static Given CutOff(
        Func<SqlReading.Answered, SqlReading.Answered> change,
        string status = Member.EarlyTakeoverReady
    )
    {
        var leader = Change(Given.Primary(), "a", member => member with { EarlyTakeover = status });
        return ChangeSql(leader.WithSyncStandbys(0, "b"), sql => change(sql with { SynchronousStandbyNames = "b" }))
            .With(view => view with { State = StateAfter.Readings(view) })
            .WithDcsUnavailable();
    }

    private static Given ChangeSql(Given given, Func<SqlReading.Answered, SqlReading.Answered> change) =>
        given.With(view =>
            view with
            {
                Postgres = view.Postgres with { Sql = change((SqlReading.Answered)view.Postgres.Sql) },
            }
        );

    private static Given Strict(Func<Member, Member> changeReplica) =>
        Change(Change(After(Failed), "a", a => a with { Tags = a.Tags with { NoSync = true } }), "c", c =>
                changeReplica(c with { ReplicationState = ReplicationState.Streaming })
            )
            .WithCluster(c => c with { Status = c.Status with { Optime = Given.DefaultLsn } })
            .WithSettings(s => s with { Sync = s.Sync with { IsStrict = true } });

    private static Given Deposed(Given given, uint timeline = 1, string systemId = Given.SystemId) =>
        given
            .WithCluster(c => c with { Deposed = [new(new("a"), new(timeline), systemId, Successor: new("b"))] })
            .With(view => view with { State = StateAfter.Readings(view) });

    private static Given After(HostsProbed round, string status = Member.EarlyTakeoverReady) =>
        Change(Given.Replica(), "a", leader => leader with { EarlyTakeover = status })
            .WithSyncStandbys(0, "b")
            .WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.On })
            .WithCluster(c => c with { ChallengeVersion = Failed.Challenge })
            .WithState(s => s.Apply(Failed).Apply(round));

    private static Given Change(Given given, string name, Func<Member, Member> change) =>
        given.WithCluster(c => c with { Members = [.. c.Members.Select(m => m.Name.Value == name ? change(m) : m)] });
}
