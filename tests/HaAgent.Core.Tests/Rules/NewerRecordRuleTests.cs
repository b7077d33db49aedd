using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.Tests.Rules.Examples;
using HaAgent.Model.Cluster;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>Tests what a DCS key or a file of a later version prevents, and what it does not.</summary>
public class NewerRecordRuleTests
{
    public static TheoryData<DcsRecord?> Records =>
        [(DcsRecord?)null, DcsRecord.Timelines, DcsRecord.Deposed, DcsRecord.Recovery, DcsRecord.LastingState];

    private static Given Candidate =>
        Given.Replica().WithLeaderLost().WithUnreachablePeer("a").WithPeer("c", Given.DefaultLsn.Value);

    [Theory]
    [MemberData(nameof(Records))]
    public void StaysOutOfElection_ButVotes(DcsRecord? key)
    {
        Assert.IsType<Decision.AcquireLock>(Decide(Candidate));

        Assert.Equal(ReasonId.RecordTooNew, Assert.IsType<Decision.Wait>(Decide(WithNewer(Candidate, key))).Reason.Id);
        Assert.NotNull(Eligibility.CheckForFutureElection(WithNewer(Candidate, key)));
        Assert.False(Eligibility.MustWithholdPosition(WithNewer(Candidate, key)));
    }

    [Theory]
    [MemberData(nameof(Records))]
    public void AcquiresLock_InManualFailover(DcsRecord? key) =>
        Assert.IsType<Decision.AcquireLock>(Decide(WithNewer(Candidate.WithFailoverRequest("", "b"), key)));

    [Theory]
    [MemberData(nameof(Records))]
    public void AcquiresLock_InSwitchover(DcsRecord? key)
    {
        var released = Given.Replica().WithFailoverRequest("a", "b").WithLeaderLost(LockEndCause.Released);
        Assert.IsType<Decision.AcquireLock>(Decide(WithNewer(released, key)));
    }

    [Theory]
    [MemberData(nameof(Records))]
    public void StaysOutOfElection_InStandbyCluster(DcsRecord? key) =>
        Assert.Equal(ReasonId.RecordTooNew, Decide(WithNewer(Candidate.InStandbyCluster(), key)).Reason.Id);

    /// <summary>That is the state of a standby leader after <c>promote-cluster</c>.</summary>
    [Theory]
    [MemberData(nameof(Records))]
    public void ContinuesPromotion_UnderItsOwnLock(DcsRecord? key)
    {
        var holder = Given.Replica().WithLeader("b").WithLease(TimeSpan.Zero);
        Assert.Contains(
            Decide(WithNewer(holder, key)).Reason.Id,
            new[] { ReasonId.ReservingTimeline, ReasonId.Promoting }
        );
    }

    [Fact]
    public void HandsOverOnlyToNamedMember_WhenKeyIsTooNew()
    {
        var leader = Given.Primary().WithNewerKey(DcsRecord.Timelines);
        Assert.Empty(Candidates.GetSwitchoverTargets(leader));
        Assert.Single(Candidates.GetSwitchoverTargets(leader, requested: new("b")));
        Assert.NotEmpty(Candidates.GetSwitchoverTargets(Given.Primary().WithNewerFile()));
    }

    [Theory]
    [MemberData(nameof(Records))]
    public void KeepsLeading(DcsRecord? key) =>
        Assert.Equal(ReasonId.Leading, Decide(WithNewer(Given.Primary(), key)).Reason.Id);

    [Theory]
    [MemberData(nameof(Records))]
    public void FencesPrimary_WhenAnotherMemberLeads(DcsRecord? key) =>
        Assert.IsType<Decision.Fence>(Decide(WithNewer(Given.Primary().WithLeader("b"), key)));

    [Theory]
    [MemberData(nameof(Records))]
    public void KeepsDivergedData_WhateverTheSettings(DcsRecord? key)
    {
        var given = Given
            .Replica()
            .WithSettings(settings =>
                settings with
                {
                    UsePgRewind = true,
                    RemoveDataDirectoryOnDivergedTimelines = true,
                    RemoveDataDirectoryOnRewindFailure = true,
                }
            );
        Assert.True(RepairPolicy.MayRewindOrRemove(given));

        Assert.False(RepairPolicy.MayRewindOrRemove(WithNewer(given, key)));
        Assert.False(RepairPolicy.MayRemoveAfterFailedRewind(WithNewer(given, key)));
    }

    [Fact]
    public void ReservesNoTimeline_OnlyIfThatKeyIsTooNew()
    {
        var holder = Given.Replica().WithLeader("b").WithLease(TimeSpan.Zero);
        Assert.False(NextTimeline.MustBeReserved(holder.WithNewerKey(DcsRecord.Timelines)));
        Assert.True(NextTimeline.MustBeReserved(holder.WithNewerKey(DcsRecord.Deposed)));
    }

    private static Decision Decide(Given given) => Decider.Decide(given).Decision;

    /// <param name="key">Null for a local file.</param>
    private static Given WithNewer(Given given, DcsRecord? key) =>
        key is { } record ? given.WithNewerKey(record) : given.WithNewerFile();
}
