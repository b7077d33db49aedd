using System.Text.Json.Nodes;
using CsCheck;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Tests;

/// <summary>Tests the parsers with damaged output of PostgreSQL and its tools. No server is needed.</summary>
public class OutputFuzzTests
{
    private static readonly Gen<string> Token = Gen.OneOf(
        HostileInput.Text,
        HostileInput.OneOf("1", "2", "5432", "0/5000060", "0/0", "FFFFFFFF/FFFFFFFF", "1/", "ready")
    );

    [Fact]
    public void ParsersReturnBoundedValues() => Fuzz.Check(Gen.Select(Token.Array[8], Gen.Double), input =>
        {
            var (tokens, seconds) = input;

            Assert.All(
                TimelineHistory.Parse($"{tokens[0]}\t{tokens[1]}\t{tokens[2]}\n1\t0/5000060\t{tokens[3]}\n"),
                line =>
                {
                    Assert.InRange(line.ParentTimeline.Value, 1u, Timeline.MaxId - 1);
                    Assert.InRange(line.SwitchPoint.Value, 1UL, (ulong)long.MaxValue);
                    Assert.True(PrintableText.IsPrintable(line.Reason));
                }
            );
            Assert.True(PostmasterPidFile.TryParse(tokens) is null or { Pid: > 0, Port: >= 0 and <= 65535 });
            Assert.True(
                !PostgresVersion.TryParse($"postgres (PostgreSQL) {tokens[0]}.{tokens[1]}", out var version)
                    || version.Major
                        == int.Parse(tokens[0].Trim().TakeWhile(char.IsAsciiDigit).ToArray(), provider: null)
            );
            Assert.True(ProbeRow.ReadTimestamp(seconds) is null or { Year: >= 1970 });
            Assert.True(
                SyncStandbyNamesSyntax.Parse($"ANY {tokens[0]} ({tokens[1]}, {tokens[2]})")
                    is null
                        or { RequiredCount: >= 0 }
            );
            _ = PgControlData.Parse($"{tokens[0]}: {tokens[1]}\n{tokens[0]}:{tokens[2]}\n:{tokens[3]}");
        });

    [Fact]
    public void AddressFromTheDcsAddsNoLineToThePasswordFile() => Fuzz.Check(HostileInput.Text.Array[2], tokens =>
        {
            var url = $"postgres://h{Uri.EscapeDataString(tokens[0])}:5432/{Uri.EscapeDataString(tokens[1])}";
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
                PrintableText.IsPrintable(ConnInfo.Render(ConnInfo.Build(address, user, "postgres", new(170000))))
            );
        });
}
