using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Sync;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

public class SiteTests
{
    [Theory]
    [InlineData(0, "c")]
    [InlineData(8, "b")]
    public void ElectsByWalThenSiteThenPriority(int lagOfLocal, string winner)
    {
        var survey = SurveyBuilder
            .Healthy(Given.WithSites(Given.Primary()))
            .WithTags("b", Tags.None with { FailoverPriority = 9 })
            .Behind("c", lagOfLocal);

        Assert.Equal([winner], ClusterExplainer.Explain(survey).Successors);
    }

    [Theory]
    [InlineData("east", ReasonId.CloneFromLeader)]
    [InlineData("west", ReasonId.CloneFromReplica)]
    [InlineData("north", ReasonId.CloneFromReplica)]
    public void ClonesFromOwnSite(string site, ReasonId expected) =>
        Given
            .WithSites(Given.EmptyDirectory("c"))
            .WithCluster(cluster =>
                cluster with
                {
                    Members =
                    [
                        .. cluster.Members.Select(member =>
                            member with
                            {
                                Tags = Tags.None with { CloneFrom = true },
                                ReplicationState = ReplicationState.Streaming,
                            }
                        ),
                    ],
                }
            )
            .With(view => view with { Site = site })
            .AssertDecision<Decision.StartJob>(expected);

    [Theory]
    [InlineData(CrossSiteMode.Any, SyncMode.Quorum, 1, "cb")]
    [InlineData(CrossSiteMode.PreferLocal, SyncMode.Quorum, 1, "c")]
    [InlineData(CrossSiteMode.PreferRemote, SyncMode.Quorum, 1, "b")]
    [InlineData(CrossSiteMode.PreferRemote, SyncMode.On, 2, "bc")]
    [InlineData(CrossSiteMode.LocalOnly, SyncMode.On, 2, "c")]
    [InlineData(CrossSiteMode.RemoteOnly, SyncMode.On, 2, "b")]
    [InlineData(CrossSiteMode.Balanced, SyncMode.On, 1, "b")]
    public void ChoosesSynchronousStandbysBySite(CrossSiteMode crossSite, SyncMode mode, int count, string expected)
    {
        NodeView view = Given.WithSites(Given.Primary());
        var local = new WalSender(
            1,
            "",
            "c",
            null,
            WalSenderState.Streaming,
            WalSenderSyncState.Sync,
            0,
            Given.DefaultLsn
        );
        var sql = view.Sql()! with
        {
            WalSenders = [local, local with { ApplicationName = "b", SyncState = WalSenderSyncState.Async }],
        };
        var settings = SyncSettings.Off with { Mode = mode, NodeCount = count, CrossSite = crossSite };

        Assert.Equal(
            expected,
            string.Concat(
                SyncCandidates.SelectStandbys(
                    sql,
                    view.Cluster!,
                    settings,
                    view.Self,
                    _ => StandbyRank.Healthy,
                    site: "east"
                )
            )
        );
    }
}
