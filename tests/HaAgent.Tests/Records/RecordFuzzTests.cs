using CsCheck;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Records;

/// <summary>
/// Passes generated DCS records through the parser, the rules, the housekeeping and the REST documents.
/// </summary>
public class RecordFuzzTests
{
    private static readonly Gen<(SyncMode Mode, bool Failsafe, (string Key, string Value)[] Records)> Inputs =
        Gen.Select(Gen.Enum<SyncMode>(), Gen.Bool, HostileInput.Record.Array[1, 2]);

    [Fact]
    public void LeaderStaysPrimary_AndRewritesItsUnreadableRecords() => Fuzz.Check(Inputs, input =>
        {
            var node = Put(new("a", input.Mode, input.Failsafe), input.Records);

            var decision = node.RunUntilStable();
            var areAllUnreadable = AreAllUnreadable(node, input.Records);
            node.RunHousekeeping();

            var metric = $"haagent_unreadable_records{{scope=\"demo\",name=\"a\"}} {node.Cluster.Unreadable.Length}\n";
            Assert.Contains(metric, node.RenderDocuments());
            if (areAllUnreadable && input.Records.All(record => record.Key != "leader"))
            {
                Assert.Equal(ReasonId.Leading, decision.Reason.Id);
                node.RunUntilStable();
                node.RunHousekeeping(); // One task repairs the recreated slots and the deposed primaries in turn.
                node.RunUntilStable();
                Assert.All(node.Cluster.Unreadable, record =>
                    Assert.True(record.Record is null or DcsRecord.Failover && record.Key != "members/a", record.Key)
                );
            }
        });

    [Fact]
    public void ReplicaKeepsFollowing_AndNeverTakesAnExistingLock() => Fuzz.Check(Inputs, input =>
        {
            var node = Put(new("b", input.Mode, input.Failsafe), input.Records);

            var decision = node.RunUntilStable();
            node.RunHousekeeping();

            Assert.True(decision is not Decision.AcquireLock || node.GetValue("leader").Length == 0);
            Assert.All(node.Log.GetLines(LogLevel.Warning), line => Assert.True(PrintableText.IsPrintable(line), line));
            Assert.All(node.Cluster.Members, AssertAddressesAreUsable);
            if (AreAllUnreadable(node, input.Records) && input.Records.All(record => record.Key != "leader"))
            {
                Assert.Equal(ReasonId.Following, decision.Reason.Id);
                Assert.Equal("postgres://a:5432/postgres", node.View.GetUpstream()?.ConnUrl);
            }
        });

    [Fact]
    public void ElectionEndsInPromotion_UnlessRequiredRecordIsUnreadable() => Fuzz.Check(Inputs, input =>
        {
            var node = Put(new NodeWithRecords("b", input.Mode, input.Failsafe).LoseLeader(), input.Records);

            var isPromoted = node.RunUntilStable() is Decision.StartJob { Job: JobSpec.Promote };
            node.RunHousekeeping();

            if (!AreAllUnreadable(node, input.Records))
            {
                return;
            }

            var keys = input.Records.Select(record => record.Key).ToList();
            var lacksRequiredRecord =
                keys.Contains("leader")
                || (keys.Contains("sync") && input.Mode != SyncMode.Off)
                || (keys.Contains("failsafe") && input.Failsafe);
            Assert.Equal(!lacksRequiredRecord, isPromoted);
        });

    [Fact]
    public void StoppedOrPausedNodeNeitherExitsNorBootstraps() =>
        Fuzz.Check(Gen.Select(Inputs, HostileInput.OneOf("a", "b"), Gen.Int[0, 2], Gen.Bool), input =>
        {
            var ((mode, failsafe, records), self, situation, isLeaderLost) = input;
            var node = new NodeWithRecords(self, mode, failsafe);
            _ = situation == 0 ? node.Pause() : node.Stop(losesData: situation == 1);

            var decision = Put(isLeaderLost ? node.LoseLeader() : node, records).RunUntilStable();
            node.RunHousekeeping();

            Assert.False(decision is Decision.CreateInitializeKey);
            Assert.False(decision is Decision.Exit && AreAllUnreadable(node, records));
        });

    private static NodeWithRecords Put(NodeWithRecords node, (string Key, string Value)[] records) =>
        records.Aggregate(node, (changed, record) => changed.Put(record.Key, record.Value));

    /// <summary>
    /// Returns whether the node reported all of these records as unreadable. Some assertions apply only in that case,
    /// because the node is right to act on a readable record even if the content is wrong.
    /// </summary>
    private static bool AreAllUnreadable(NodeWithRecords node, (string Key, string Value)[] records) =>
        records.All(record =>
            node.Log.GetLines(LogLevel.Warning)
                .Any(line =>
                    line.Contains($"record {PrintableText.Excerpt(record.Key)} is unreadable", StringComparison.Ordinal)
                )
        );

    private static void AssertAddressesAreUsable(Member member)
    {
        Assert.True(PrintableText.IsPrintable(Uri.UnescapeDataString(member.ConnUrl ?? "")));
        if (Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var url) && url.Scheme is "http" or "https")
        {
            Assert.NotEmpty(new Uri(url, "/failsafe").IdnHost);
        }
    }
}
