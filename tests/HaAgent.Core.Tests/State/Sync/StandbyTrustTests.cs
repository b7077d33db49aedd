using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.State.Sync;

/// <summary>
/// Tests when the primary stops trusting a synchronous standby. PostgreSQL identifies such a standby only by its
/// <c>application_name</c>, which any replication client can choose.
/// </summary>
public class StandbyTrustTests
{
    private static readonly WalSender Member = new(
        1,
        "replicator",
        "b",
        "10.0.0.2",
        WalSenderState.Streaming,
        WalSenderSyncState.Sync,
        1,
        Given.DefaultLsn
    )
    {
        Replayed = Given.DefaultLsn,
        Slot = "b",
    };

    private static readonly Dictionary<string, WalSender[]> Impostors = new()
    {
        ["a second connection"] = [Member, Member with { Pid = 2, ApplicationName = "B", Slot = null }],
        ["pg_receivewal"] = [Member with { Replayed = default }],
        ["a standby without the slot"] = [Member with { Slot = null }],
        ["a subscription"] = [Member with { Slot = "orders" }],
    };

    public static TheoryData<string> Kinds => [.. Impostors.Keys];

    [Fact]
    public void TrustsTheMembersOwnConnection() => Assert.Null(SyncPolicy.GetNextChange(StrictPrimary().View));

    [Theory]
    [MemberData(nameof(Kinds))]
    public void EmptiesSyncKey_WhenAnotherClientUsedTheMembersName(string kind)
    {
        var node = StrictPrimary().Probe(sql => sql with { WalSenders = [.. Impostors[kind]] });
        Assert.Contains("application_name b", node.View.State.Replication.Distrusted.Problem, StringComparison.Ordinal);

        // The other client may have acknowledged commits, even though it has disconnected.
        AssertEmptiesSyncKey(node.Probe(sql => sql with { WalSenders = [Member] }));
    }

    [Fact]
    public void EmptiesSyncKey_WhenTheMemberKeepsReportingThatItIsNotStreaming()
    {
        var node = StrictPrimary()
            .WithDcs(c => WithMemberB(c, b => b with { RunsHaAgent = true, ReplicationState = ReplicationState.None }));
        Assert.Null(node.Probe(sql => sql, seconds: 10).View.State.Replication.Distrusted.Problem);
        AssertEmptiesSyncKey(node.Probe(sql => sql, seconds: 10));
    }

    [Theory]
    [InlineData(PostgresState.CreatingReplica, false)]
    [InlineData(PostgresState.Running, true)]
    public void EmptiesSyncKeyInStrictMode_WhenStandbyDataIsUnverified(PostgresState state, bool isUnverified) =>
        AssertEmptiesSyncKey(
            StrictPrimary().WithDcs(c => WithMemberB(c, b => b with { State = state, IsDataUnverified = isUnverified }))
        );

    private static void AssertEmptiesSyncKey(ObservedNode node) =>
        Assert.Empty(Assert.IsType<SyncPolicy.SyncChange.WriteSyncKey>(SyncPolicy.GetNextChange(node.View)).Standbys);

    private static ClusterState WithMemberB(ClusterState cluster, Func<Member, Member> change) =>
        cluster with
        {
            Members = cluster.Members.SetItem(1, change(cluster.Members[1])),
        };

    /// <summary>Returns primary <c>a</c> in a steady state, with <c>b</c> as its synchronous standby.</summary>
    private static ObservedNode StrictPrimary()
    {
        var given = Given
            .Primary()
            .WithSyncStandbys(0, "b")
            .WithSettings(s => s with { Sync = s.Sync with { IsStrict = true } })
            .WithSlots(
                new SlotReading(
                    "b",
                    IsPhysical: true,
                    Active: true,
                    Given.DefaultLsn,
                    default,
                    false,
                    null,
                    null,
                    false
                )
            )
            .WithState(s =>
                s.Apply(new SyncStepStarted(null, "b")).Apply(new SyncStepEnded(IsWritten: false, Given.Now))
            );
        return new ObservedNode(given)
            .Probe(sql => sql with { SynchronousStandbyNames = "b", IsCheckpointerIdle = true, WalSenders = [Member] })
            .Probe(sql => sql);
    }
}
