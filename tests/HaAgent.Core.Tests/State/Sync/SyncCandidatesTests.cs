using HaAgent.Core.Node;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.State.Sync;

/// <summary>Tests how the primary <c>a</c> chooses its synchronous standbys from <c>b</c> and <c>c</c>.</summary>
public class SyncCandidatesTests
{
    private static readonly SyncSettings OneStandby = new(SyncMode.On, IsStrict: false, NodeCount: 1, MaximumLag: null);
    private static readonly SyncSettings Quorum = OneStandby with { Mode = SyncMode.Quorum };

    [Fact]
    public void ChoosesStandbyWithMostWal() =>
        Assert.Equal("b", Choose(OneStandby, tags => tags, Sender("b"), Sender("c", behind: 1)));

    [Fact]
    public void KeepsCurrentSynchronousStandby() =>
        Assert.Equal(
            "c",
            Choose(OneStandby, tags => tags, Sender("b"), Sender("c", behind: 1, WalSenderSyncState.Sync))
        );

    [Fact]
    public void SkipsMemberWithNosyncTag()
    {
        Assert.Equal(
            "c",
            Choose(
                OneStandby,
                tags => tags with { NoSync = true },
                Sender("b", state: WalSenderSyncState.Sync),
                Sender("c", behind: 1)
            )
        );
        Assert.Equal("c", Choose(Quorum, tags => tags with { NoSync = true }, Sender("b"), Sender("c")));
    }

    [Fact]
    public void PrefersHigherSyncPriority()
    {
        Assert.Equal(
            "b",
            Choose(
                OneStandby,
                tags => tags with { SyncPriority = 2 },
                Sender("b", behind: 1),
                Sender("c", state: WalSenderSyncState.Sync)
            )
        );
        Assert.Equal("", Choose(OneStandby, tags => tags with { SyncPriority = 0 }, Sender("b")));
    }

    [Theory]
    [InlineData(100, "b")]
    [InlineData(101, "c")]
    public void ReplacesStandby_WhenLagExceedsMaximum(ulong behind, string chosen) =>
        Assert.Equal(
            chosen,
            Choose(
                OneStandby with
                {
                    MaximumLag = new ByteCount(100),
                },
                tags => tags,
                Sender("b", 1000 + behind, WalSenderSyncState.Sync),
                Sender("c", 1000)
            )
        );

    [Theory]
    [InlineData(100, "b")]
    [InlineData(101, "")]
    public void MeasuresLagAgainstPrimary_WhenThereIsOnlyOneStandby(ulong behind, string chosen) =>
        Assert.Equal(
            chosen,
            Choose(
                OneStandby with
                {
                    MaximumLag = new ByteCount(100),
                },
                tags => tags,
                Sender("b", behind, WalSenderSyncState.Sync)
            )
        );

    [Theory]
    [InlineData(SyncMode.On, 1, "c")]
    [InlineData(SyncMode.Quorum, 1, "c")]
    [InlineData(SyncMode.On, 2, "c,b")]
    [InlineData(SyncMode.Quorum, 2, "c,b")]
    public void KeepsStandbyWithWriteFault_OnlyIfItIsNeeded(SyncMode mode, int count, string expected)
    {
        NodeView view = Given
            .Primary()
            .WithCluster(c =>
                c with
                {
                    Members = [.. c.Members.Select(m => m with { HasWriteFault = m.Name.Value == "b" })],
                }
            );
        var sql = view.Sql()! with { WalSenders = [Sender("b", state: WalSenderSyncState.Sync), Sender("c")] };
        var settings = OneStandby with { Mode = mode, NodeCount = count };
        Assert.Equal(
            expected,
            string.Join(
                ',',
                SyncCandidates.SelectStandbys(sql, view.Cluster!, settings, view.Self, _ => StandbyRank.Healthy)
            )
        );
    }

    private static WalSender Sender(
        string name,
        ulong behind = 0,
        WalSenderSyncState state = WalSenderSyncState.Async
    ) => new(1, "replicator", name, null, WalSenderState.Streaming, state, 0, new(Given.DefaultLsn.Value - behind));

    private static string Choose(SyncSettings settings, Func<Tags, Tags> tagsOfB, params WalSender[] senders)
    {
        NodeView view = Given
            .Primary()
            .WithCluster(c =>
                c with
                {
                    Members = [.. c.Members.Select(m => m.Name.Value == "b" ? m with { Tags = tagsOfB(m.Tags) } : m)],
                }
            );
        return string.Join(
            ',',
            SyncCandidates.SelectStandbys(
                view.Sql()! with
                {
                    WalSenders = [.. senders],
                },
                view.Cluster!,
                settings,
                view.Self,
                _ => StandbyRank.Healthy
            )
        );
    }
}
