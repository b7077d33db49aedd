using System.Text.Json.Nodes;
using CsCheck;
using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Tests;

/// <summary>Feeds damaged output of PostgreSQL and its tools to the parsers. No server is needed.</summary>
public class OutputFuzzTests
{
    private static readonly Gen<string> Word = Gen.OneOf(
        HostileInput.Text,
        HostileInput.OneOf("1", "2", "5432", "0/5000060", "0/0", "FFFFFFFF/FFFFFFFF", "1/", "ready")
    );

    [Fact]
    public void ParsersReturnBoundedValues() => Fuzz.Check(Gen.Select(Word.Array[8], Gen.Double), input =>
        {
            var (words, seconds) = input;

            Assert.All(TimelineHistory.Parse($"{words[0]}\t{words[1]}\t{words[2]}\n1\t0/5000060\t{words[3]}\n"), line =>
            {
                Assert.InRange(line.ParentTimeline.Value, 1u, Timeline.Limit - 1);
                Assert.InRange(line.SwitchPoint.Value, 1UL, (ulong)long.MaxValue);
                Assert.True(PrintableText.IsPrintable(line.Reason));
            });
            Assert.True(PostmasterPidFile.TryParse(words) is null or { Pid: > 0, Port: >= 0 and <= 65535 });
            Assert.True(
                !PostgresVersion.TryParse($"postgres (PostgreSQL) {words[0]}.{words[1]}", out var version)
                    || version.Major
                        == int.Parse(words[0].Trim().TakeWhile(char.IsAsciiDigit).ToArray(), provider: null)
            );
            Assert.True(ProbeRow.Moment(seconds) is null or { Year: >= 1970 });
            Assert.True(SyncNames.Parse($"ANY {words[0]} ({words[1]}, {words[2]})") is null or { Needed: >= 0 });
            _ = PgControlData.Parse($"{words[0]}: {words[1]}\n{words[0]}:{words[2]}\n:{words[3]}");
            _ = WalDump.Parse(
                $"rmgr: {words[0]} len: 1, lsn: {words[1]}, prev {words[2]}, desc: {words[3]}",
                $"invalid record length at {words[4]}"
            );
        });

    [Fact]
    public void AddressFromTheDcsAddsNoLineToThePasswordFile() => Fuzz.Check(HostileInput.Text.Array[2], words =>
        {
            var url = $"postgres://h{Uri.EscapeDataString(words[0])}:5432/{Uri.EscapeDataString(words[1])}";
            if (!UpstreamAddress.TryParse(url, out var address))
            {
                return;
            }

            var user = UserCredentials.Read(
                new JsonObject { ["username"] = "u", ["password"] = "secret" },
                "replication"
            );

            Assert.True(PrintableText.IsPrintable(PassFile.Render(address, user).TrimEnd('\n')));
            Assert.True(
                PrintableText.IsPrintable(ConnInfo.Render(ConnInfo.To(address, user, "postgres", new(170000))))
            );
        });
}
