using System.Net;
using System.Text;
using CsCheck;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Rest;
using static HaAgent.HostileInput;

namespace HaAgent.Tests.Records;

public class PeerAnswerFuzzTests
{
    private static readonly Gen<string> Status = Damaged(
        HostileInput.Object(
            ("state", Words("running")),
            ("role", Words("replica", "replica", "primary")),
            (
                "xlog",
                HostileInput.Object(("received_location", HostileInput.Lsn), ("replayed_location", HostileInput.Lsn))
            ),
            ("timeline", HostileInput.Timeline),
            ("tags", HostileInput.Tags),
            ("haagent", HostileInput.Object(("cluster_timeline", HostileInput.Timeline)))
        )
    );

    /// <summary>Latin-1 turns the characters above 127 into invalid UTF-8.</summary>
    [Fact]
    public void ElectionSettles_WhateverPeersAnswer() => Fuzz.Check(Gen.Select(Status, Gen.Enum<SyncMode>()), input =>
        {
            var (body, mode) = input;
            var answer = PeerAnswerReader.Read(Encoding.Latin1.GetBytes(body));
            var node = new NodeWithRecords("b", mode) { Answer = answer };

            node.LoseLeader().Settle();

            if (answer is PeerAnswer.Answered { InRecovery: false, Tags.NoFailover: false })
            {
                Assert.True(node.Cluster.IsUnlocked);
            }
        });

    [Fact]
    public void ConsentIsBounded_WhateverPeersAnswer() => Fuzz.Check(Gen.Select(Text, Text, Text, Gen.Bool), input =>
        {
            var (ttl, lsn, body, accepts) = input;
            using var response = new HttpResponseMessage(HttpStatusCode.OK);
            response.Headers.TryAddWithoutValidation("ttl", ttl);
            response.Headers.TryAddWithoutValidation("lsn", lsn);

            var reading = ConsentAnswerReader.Read(new("b"), response, accepts ? "Accepted" : body);

            Assert.True(PrintableText.IsPrintable(reading.Detail));
            Assert.InRange(reading.Position.Value, 0UL, (ulong)long.MaxValue);
            Assert.True(reading.PromisedFor is null || (accepts && ttl.Any(char.IsAsciiDigit)));
            Assert.True(Instant.Zero + (reading.PromisedFor ?? TimeSpan.Zero) >= Instant.Zero);
        });
}
