using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

public class CloneSourceTests
{
    private static readonly Lsn LeaderEnd = new(0x50000000);

    private static readonly Member Current = Given.CreateMember("c", PostgresRole.Replica) with
    {
        Tags = Tags.None with { CloneFrom = true },
        ReplicationState = ReplicationState.Streaming,
        Position = LeaderEnd,
        ReplayLsn = new(0x4F000000),
    };

    [Fact]
    public void UsesLeader_WhenSourceDoesNotStream() =>
        AssertUsesLeader(Current with { ReplicationState = ReplicationState.None });

    [Fact]
    public void UsesLeader_WhenSourceIsOnAnotherTimeline() => AssertUsesLeader(Current with { Timeline = new(2) });

    [Fact]
    public void UsesLeader_WhenReplayOfSourceIsDelayed() =>
        AssertUsesLeader(Current with { ReplayLsn = Given.DefaultLsn });

    [Fact]
    public void UsesLeader_WhenPositionOfSourceIsUnknown() =>
        AssertUsesLeader(Current with { Position = Lsn.Unknown, ReplayLsn = Lsn.Unknown });

    [Fact]
    public void UsesLaggingSource_WhenLeaderKeepsEnoughWal() =>
        WithSources(Current with { ReplayLsn = Given.DefaultLsn })
            .WithSettings(settings => settings with { WalKeepSize = ByteCount.FromMebibytes(4096) })
            .AssertStartsJob<JobSpec.BaseBackup>(ReasonId.CloneFromReplica);

    [Fact]
    public void PrefersCurrentSourceToStaleOne()
    {
        var stale = Current with { Name = new("d"), ReplicationState = ReplicationState.None };
        var backup = WithSources(stale, Current).AssertStartsJob<JobSpec.BaseBackup>(ReasonId.CloneFromReplica);
        Assert.Equal(Current.Name, backup.Source!.Name);
    }

    private static void AssertUsesLeader(Member source) =>
        WithSources(source).AssertStartsJob<JobSpec.BaseBackup>(ReasonId.CloneFromLeader);

    private static Given WithSources(params Member[] sources)
    {
        var leader = Given.CreateMember("a", PostgresRole.Primary) with { Position = LeaderEnd };
        return Given.EmptyDirectory().WithCluster(cluster => cluster with { Members = [leader, .. sources] });
    }
}
