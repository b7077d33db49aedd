using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Replication;

/// <summary>In these tests, primary <c>a</c> chooses between standbys <c>b</c> and <c>c</c>.</summary>
public class The_choice_of_synchronous_standbys
{
    private static readonly SyncSettings One = new(SyncMode.On, IsStrict: false, NodeCount: 1, MaximumLag: null);
    private static readonly SyncSettings Quorum = One with { Mode = SyncMode.Quorum };

    [Fact]
    public void Falls_on_the_one_that_has_most() =>
        Assert.Equal("b", Chosen(One, tags => tags, Streams("b"), Streams("c", behind: 1)));

    [Fact]
    public void Stays_with_the_one_that_is_synchronous() =>
        Assert.Equal("c", Chosen(One, tags => tags, Streams("b"), Streams("c", behind: 1, "sync")));

    [Fact]
    public void Passes_over_a_member_with_nosync()
    {
        Assert.Equal(
            "c",
            Chosen(One, tags => tags with { NoSync = true }, Streams("b", state: "sync"), Streams("c", behind: 1))
        );
        Assert.Equal("c", Chosen(Quorum, tags => tags with { NoSync = true }, Streams("b"), Streams("c")));
    }

    [Fact]
    public void Follows_sync_priority_before_all_else()
    {
        Assert.Equal(
            "b",
            Chosen(One, tags => tags with { SyncPriority = 2 }, Streams("b", behind: 1), Streams("c", state: "sync"))
        );
        Assert.Equal("", Chosen(One, tags => tags with { SyncPriority = 0 }, Streams("b")));
    }

    [Theory]
    [InlineData(100, "b")]
    [InlineData(101, "c")]
    public void Replaces_one_that_lags_behind_another_by_more_than_maximum_lag_on_syncnode(
        ulong behind,
        string chosen
    ) =>
        Assert.Equal(
            chosen,
            Chosen(
                One with
                {
                    MaximumLag = new ByteCount(100),
                },
                tags => tags,
                Streams("b", 1000 + behind, "sync"),
                Streams("c", 1000)
            )
        );

    [Theory]
    [InlineData(100, "b")]
    [InlineData(101, "")]
    public void Measures_the_lag_of_the_only_standby_against_the_primary(ulong behind, string chosen) =>
        Assert.Equal(
            chosen,
            Chosen(One with { MaximumLag = new ByteCount(100) }, tags => tags, Streams("b", behind, "sync"))
        );

    private static WalSender Streams(string name, ulong behind = 0, string state = "async") =>
        new(1, "replicator", name, null, "streaming", state, 0, new(Given.Here.Value - behind));

    private static string Chosen(SyncSettings settings, Func<Tags, Tags> tagsOfB, params WalSender[] senders)
    {
        NodeView v = Given
            .Primary()
            .Store(c =>
                c with
                {
                    Members = [.. c.Members.Select(m => m.Name.Value == "b" ? m with { Tags = tagsOfB(m.Tags) } : m)],
                }
            );
        return string.Join(
            ',',
            SyncCandidates.Active(v.Sql()! with { WalSenders = [.. senders] }, v.Cluster!, settings, v.Self, _ => false)
        );
    }
}
