using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Commands;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Diagnosis;
using HaAgent.Testing.Versions;
using static HaAgent.Testing.Versions.RecordedFormats;

namespace HaAgent.Ctl.Tests.Versions;

/// <summary>The command lines and the output on which scripts depend.</summary>
public sealed class CtlRecordedSampleTests
{
    private const string Backups = """[{"label":"F1","finished_at":"2030-01-02T03:04:05Z","bytes":104857600}]""";

    private const string OptionalFields = """
        ,"tags":{"nofailover":true},"pending_restart":true,
        "pending_restart_reason":{"max_connections":{"old_value":"100","new_value":"200"}},
        "scheduled_restart":{"schedule":"2030-01-02T03:04:05+00:00"},
        "haagent":{"version":"1.0.0","problem":"the disk is full"}
        """;

    [Fact]
    public void KeepsCommandsAndOptions() =>
        AssertOffered(
            "cli/haagentctl.txt",
            CommandRegistry.Specs.SelectMany(Describe).Concat(CommonOptions.Global.SelectMany(Describe))
        );

    [Theory]
    [InlineData("list.json", "list --extended --format json")]
    [InlineData("list.tsv", "list --format tsv")]
    [InlineData("history.json", "history --format json")]
    [InlineData("clusters.json", "clusters --format json")]
    [InlineData("backup-list.json", "backup list --format json")]
    [InlineData("show-config.yaml", "show-config")]
    [InlineData("dsn.txt", "dsn")]
    public async Task KeepsOutput(string sample, string command)
    {
        await using var api = new FakeMemberApi { ResponsesByPath = { ["/list-backups"] = (200, Backups) } };
        var cluster = SampleClusters.ThreeMembers(api.Url);
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.3", api.Url, 0x1000060, OptionalFields);
        cluster["history"] = """[[1,50331648,"no recovery target specified","2030-01-02T03:04:05+00:00","n0"]]""";
        var ctl = new InProcessCtl(cluster) { Configuration = """{"scope":"batman"}""" };

        var result = await ctl.RunAsync(command.Split(' '));

        Assert.True(result.Out.Length > 0, result.Error);
        AssertWritten($"cli/{sample}", result.Out);
    }

    [Fact]
    public void KeepsFieldsOfWhy() =>
        AssertOffered("cli/why-fields.txt", JsonFacts.OfType(ExplanationJson.Default.ClusterExplanation));

    [Fact]
    public void KeepsFieldsOfDoctor() =>
        AssertOffered("cli/doctor-fields.txt", JsonFacts.OfType(DoctorJson.Default.Assessment));

    private static IEnumerable<string> Describe(CommandSpec command) =>
        command
            .Arguments.SelectMany(
                (argument, index) => Describe($"argument {index + 1}", argument.Placeholder, argument.Choices)
            )
            .Concat(command.Options.SelectMany(Describe))
            .Select(fact => $"{command.Name} {fact}");

    private static IEnumerable<string> Describe(OptionSpec option) =>
        option.Names.SelectMany(name => Describe(name, $"{option.Kind}", option.Choices));

    private static IEnumerable<string> Describe(string name, string type, string[] choices) =>
        choices.Select(choice => $"{name} = {choice}").Append($"{name}: {type}");
}
