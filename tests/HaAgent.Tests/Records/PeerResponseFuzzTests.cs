using System.Net;
using System.Text;
using CsCheck;
using HaAgent.Core.State.Election;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;
using static HaAgent.HostileInput;

namespace HaAgent.Tests.Records;

public class PeerResponseFuzzTests
{
    private static readonly Gen<string> Status = Damaged(
        HostileInput.Object(
            ("state", OneOfQuoted("running")),
            ("role", OneOfQuoted("replica", "replica", "primary")),
            (
                "xlog",
                HostileInput.Object(("received_location", HostileInput.Lsn), ("replayed_location", HostileInput.Lsn))
            ),
            ("timeline", HostileInput.Timeline),
            ("tags", HostileInput.Tags),
            ("haagent", HostileInput.Object(("cluster_timeline", HostileInput.Timeline)))
        )
    );

    /// <summary>The body is encoded as Latin-1, so characters above 127 become invalid UTF-8.</summary>
    [Fact]
    public void ElectionCompletes_ForAnyPeerResponse() => Fuzz.Check(Gen.Select(Status, Gen.Enum<SyncMode>()), input =>
        {
            var (body, mode) = input;
            var response = PeerStatusParser.Parse(Encoding.Latin1.GetBytes(body));
            var node = new NodeWithRecords("b", mode) { PeerResponse = response };

            node.LoseLeader().RunUntilStable();

            if (response is PeerResponse.Answered { InRecovery: false, Tags.NoFailover: false })
            {
                Assert.True(node.Cluster.IsUnlocked);
            }
        });

    [Fact]
    public void FailsafeAcknowledgementIsValid_ForAnyPeerResponse() =>
        Fuzz.Check(Gen.Select(Text, Text, Text, Gen.Bool), input =>
        {
            var (ttl, lsn, body, accepts) = input;
            using var response = new HttpResponseMessage(HttpStatusCode.OK);
            response.Headers.TryAddWithoutValidation("ttl", ttl);
            response.Headers.TryAddWithoutValidation("lsn", lsn);

            var reading = FailsafeResponseParser.Parse(
                new("b"),
                new(200, accepts ? "Accepted" : body) { Headers = response.Headers }
            );

            Assert.True(PrintableText.IsPrintable(reading.Detail));
            Assert.InRange(reading.Position.Value, 0UL, (ulong)long.MaxValue);
            Assert.True(reading.PromisedFor is null || (accepts && ttl.Any(char.IsAsciiDigit)));
            Assert.True(Instant.Zero + (reading.PromisedFor ?? TimeSpan.Zero) >= Instant.Zero);
        });
}
