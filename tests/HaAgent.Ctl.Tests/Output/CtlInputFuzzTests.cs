using System.Text.Json;
using CsCheck;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Prompts;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Tests.Output;

public class CtlInputFuzzTests
{
    /// <summary>
    /// Commands that read the DCS but contact no member. A command that prompts aborts, because standard input is
    /// empty.
    /// </summary>
    private static readonly Gen<string> Command = HostileInput.OneOf(
        "list batman",
        "list batman -e",
        "list batman -f json",
        "list batman -f yaml",
        "list batman -f tsv",
        "topology batman",
        "history batman",
        "history batman -f yaml",
        "dsn batman",
        "dsn batman -r replica",
        "switchover batman",
        "failover batman",
        "restart batman",
        "reinit batman b",
        "remove batman"
    );

    [Fact]
    public void PrintsNoControlCharacters_ForAnyDcsContents() =>
        Fuzz.Check(Gen.Select(Command, HostileInput.Record.Array[1, 3]), input =>
        {
            var (command, records) = input;
            var cluster = new FakeClusterDcs
            {
                ["initialize"] = "7710413840860529352",
                ["config"] = SampleClusters.DefaultConfig,
                ["leader"] = "a",
                ["members/a"] = SampleClusters.PrimaryMemberJson("10.0.0.1"),
                ["members/b"] = SampleClusters.ReplicaMemberJson("10.0.0.2"),
            };
            Array.ForEach(records, record => cluster[record.Key] = record.Value);

            var (code, output, error) = Run(cluster, command);

            Assert.True(code == 0 || !command.StartsWith("list", StringComparison.Ordinal), error);
            Assert.Equal(PrintableText.Escape(output + error, keep: "\n\t"), output + error);
            Assert.DoesNotContain("\nforged", output + error);
            if (command.EndsWith("json", StringComparison.Ordinal))
            {
                JsonDocument.Parse(output).Dispose();
            }
        });

    [Fact]
    public void ScheduleIsInRangeOrRefused() => Fuzz.Check(Gen.OneOf(HostileInput.Date, HostileInput.Text), text =>
        {
            try
            {
                Assert.True(ScheduleText.Parse(text, TimeProvider.System) is not { } at || ScheduleRange.Contains(at));
            }
            catch (CtlException refusal)
            {
                Assert.Contains("scheduled timestamp", refusal.Message);
            }
        });

    private static CtlRunResult Run(FakeClusterDcs cluster, string command) =>
        new InProcessCtl(cluster).RunAsync(command.Split(' ')).GetAwaiter().GetResult();
}
