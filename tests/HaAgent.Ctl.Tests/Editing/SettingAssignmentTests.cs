using System.Text.Json.Nodes;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Editing;

public class SettingAssignmentTests
{
    [Theory]
    [InlineData("haagent.backup_schedule.incr", "*/10 * * * *")]
    [InlineData("haagent.backup_schedule.full", "* 1 * * 0")]
    [InlineData("postgresql.parameters.log_line_prefix", "%m [%p] ")]
    [InlineData("postgresql.parameters.log_line_prefix", "[%p] %m ")]
    [InlineData("postgresql.parameters.log_line_prefix", "pid: %p")]
    [InlineData("postgresql.parameters.search_path", "\"$user\", public")]
    [InlineData("postgresql.parameters.cluster_name", "db #1")]
    [InlineData("postgresql.parameters.cluster_name", "#1")]
    [InlineData("postgresql.parameters.archive_command", "! test -f /a/%f && cp %p /a/%f")]
    [InlineData("postgresql.parameters.unix_socket_group", "@dba")]
    public async Task StoresPlainTextAsTyped(string path, string text)
    {
        var cluster = SampleClusters.ThreeMembers();

        var result = await new InProcessCtl(cluster).RunAsync(
            "edit-config",
            "batman",
            "--force",
            "-s",
            $"{path}={text}"
        );

        Assert.Equal(0, result.ExitCode);
        Assert.Equal(
            text,
            (string?)path.Split('.').Aggregate(JsonNode.Parse(cluster["config"]!), (node, key) => node?[key])
        );
    }

    [Theory]
    [InlineData("x=[a, b]", """{"x":["a","b"]}""")]
    [InlineData("x=a: 1", """{"x":{"a":1}}""")]
    [InlineData("x='a #b' # comment", """{"x":"a #b"}""")]
    [InlineData("x=!!str 5", """{"x":"5"}""")]
    [InlineData("x= 5", """{"x":5}""")]
    public async Task ReadsOtherValuesAsYaml(string assignment, string stored)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = "{}";
        await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-s", assignment);
        Assert.Equal(stored, cluster["config"]);
    }

    [Fact]
    public async Task RefusesTypographicQuotes()
    {
        var cluster = SampleClusters.ThreeMembers();

        var result = await new InProcessCtl(cluster).RunAsync(
            "edit-config",
            "batman",
            "--force",
            "-p",
            "a.b=\u2018c\u2019"
        );

        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
        Assert.Contains("typographic quote", result.Error, Ordinal);
    }

    [Theory]
    [InlineData("postgresql.parameters.archive_command='upload hunter2")]
    [InlineData("postgresql.pg_hba=[local all all peer, hunter2")]
    [InlineData("slots=a: b: hunter2")]
    public async Task RefusesMalformedYaml_WithoutPrintingIt(string assignment)
    {
        var cluster = SampleClusters.ThreeMembers();

        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-s", assignment);

        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
        Assert.Contains("put it in single quotes", result.Error, Ordinal);
        Assert.DoesNotContain("hunter2", result.Error, Ordinal);
    }
}
