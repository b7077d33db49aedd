using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class EditConfigCommandTests
{
    [Fact]
    public async Task Shows_the_change_as_a_diff_and_asks_before_it_writes()
    {
        var cluster = Given.Three();
        var result = await new Call(cluster) { Input = "y\n" }.RunAsync(
            "edit-config",
            "batman",
            "-s",
            "ttl=60",
            "-p",
            "work_mem=8MB"
        );
        Assert.Equal(
            """
            --- 
            +++ 
            @@ -1,3 +1,6 @@
             loop_wait: 10
            +postgresql:
            +  parameters:
            +    work_mem: 8MB
             retry_timeout: 10
            -ttl: 30
            +ttl: 60
            Apply these changes? [y/N]: Configuration changed

            """,
            result.Out
        );
        Assert.Equal(
            """{"ttl":60,"loop_wait":10,"retry_timeout":10,"postgresql":{"parameters":{"work_mem":"8MB"}}}""",
            cluster["config"]
        );
        Assert.Equal(0, result.Code);
        Assert.EndsWith("checked against a server's catalog (no member runs HaAgent)\n", result.Error, Ordinal);
    }

    [Theory]
    [InlineData("n\n", 0, "")]
    [InlineData("\n", 0, "")]
    [InlineData("", 1, "Aborted!\n")]
    public async Task Writes_nothing_unless_the_operator_agrees(string input, int code, string error)
    {
        var cluster = Given.Three();
        var result = await new Call(cluster) { Input = input }.RunAsync("edit-config", "batman", "-s", "ttl=60");
        Assert.Equal((code, error, 0, Given.Timing), (result.Code, result.Error, cluster.Writes, cluster["config"]));
        Assert.EndsWith("Apply these changes? [y/N]: ", result.Out, Ordinal);
    }

    [Fact]
    public async Task Says_little_when_forced_and_quiet()
    {
        var cluster = Given.Three();
        var result = await new Call(cluster).RunAsync("edit-config", "batman", "-q", "--force", "-s", "ttl=60");
        Assert.Equal((0, "Configuration changed\n", 1), (result.Code, result.Out, cluster.Writes));
    }

    [Theory]
    [InlineData("Not changed\n")]
    [InlineData("", "-q")]
    public async Task Writes_nothing_when_nothing_changes(string said, params string[] words)
    {
        var cluster = Given.Three();
        var result = await new Call(cluster).RunAsync([
            "edit-config",
            "batman",
            "--force",
            "-s",
            "ttl=30.0",
            "-s",
            "gone=null",
            .. words,
        ]);
        Assert.Equal((0, said, 0), (result.Code, result.Out, cluster.Writes));
    }

    [Theory]
    [InlineData("x=on", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"x":true}""")]
    [InlineData("x=yes", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"x":true}""")]
    // a different type counts as a change
    [InlineData("ttl='30'", """{"ttl":"30","loop_wait":10,"retry_timeout":10}""")]
    [InlineData("ttl=010", """{"ttl":8,"loop_wait":10,"retry_timeout":10}""")]
    [InlineData("x=1e3", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"x":"1e3"}""")]
    [InlineData("x=[1, a]", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"x":[1,"a"]}""")]
    [InlineData("ttl=~", """{"loop_wait":10,"retry_timeout":10}""")]
    [InlineData("ttl=", """{"loop_wait":10,"retry_timeout":10}""")]
    [InlineData("a.b.c=x=y", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"a":{"b":{"c":"x=y"}}}""")]
    [InlineData("x.sub=ü", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"x":{"sub":"\u00fc"}}""")]
    [InlineData(
        "postgresql.parameters.pg_stat_statements.max=5",
        """{"ttl":30,"loop_wait":10,"retry_timeout":10,"postgresql":{"parameters":{"pg_stat_statements.max":5}}}"""
    )]
    public async Task Sets_a_value_at_a_path(string pair, string stored)
    {
        var cluster = Given.Three();
        var result = await new Call(cluster).RunAsync("edit-config", "batman", "-q", "--force", "--set", pair);
        Assert.Equal((0, "Configuration changed\n", stored), (result.Code, result.Out, cluster["config"]));
    }

    [Fact]
    public async Task Removes_parents_that_are_left_empty()
    {
        var cluster = Given.Three();
        cluster["config"] = """{"ttl":30,"postgresql":{"parameters":{"a.b":1}}}""";
        await new Call(cluster).RunAsync("edit-config", "batman", "-q", "--force", "-p", "a.b=null");
        Assert.Equal("""{"ttl":30}""", cluster["config"]);
    }

    [Fact]
    public async Task Refuses_a_setting_without_a_value()
    {
        var result = await new Call(Given.Three()).RunAsync("edit-config", "batman", "-s", "ttl");
        Assert.Equal((1, "Error: Invalid parameter setting ttl\n"), (result.Code, result.Error));
    }

    [Fact]
    public async Task Keeps_the_last_value_of_a_key_that_is_stored_twice()
    {
        var cluster = Given.Three();
        cluster["config"] = """{"ttl":30,"loop_wait":10,"ttl":20.50}""";
        await new Call(cluster).RunAsync("edit-config", "batman", "-q", "--force", "-s", "loop_wait=5");
        Assert.Equal("""{"ttl":20.50,"loop_wait":5}""", cluster["config"]);
    }

    [Fact]
    public async Task Needs_a_configuration_in_the_store()
    {
        var result = await new Call().RunAsync("edit-config", "nowhere", "-s", "ttl=30");
        Assert.Equal((1, "Error: The config key does not exist in the cluster nowhere\n"), (result.Code, result.Error));
    }

    [Fact]
    public async Task Gives_way_to_a_change_that_was_made_meanwhile()
    {
        var cluster = Given.Three();
        cluster.BeforeWrite = other => other["config"] = """{"ttl":99}""";
        var result = await new Call(cluster).RunAsync("edit-config", "batman", "--force", "-s", "ttl=60");
        Assert.Equal(
            (1, "Error: Config modification aborted due to concurrent changes\n"),
            (result.Code, result.Error)
        );
        Assert.Equal("""{"ttl":99}""", cluster["config"]);
    }

    [Fact]
    public async Task Lays_a_file_over_the_configuration_and_then_single_settings()
    {
        using var folder = new TemporaryFolder();
        var file = folder.Write("change.yaml", "retry_timeout: null\npostgresql:\n  use_slots: on\nttl: '30'\n");
        var cluster = Given.Three();
        await new Call(cluster).RunAsync(
            "edit-config",
            "batman",
            "-q",
            "--force",
            "--apply",
            file,
            "-s",
            "loop_wait=5"
        );
        Assert.Equal("""{"ttl":30,"loop_wait":5,"postgresql":{"use_slots":true}}""", cluster["config"]);
    }

    [Fact]
    public async Task Takes_a_file_for_the_whole_configuration()
    {
        var cluster = Given.Three();
        var result = await new Call(cluster) { Input = "ttl: 40\nslots:\n  a: {type: physical}\n" }.RunAsync(
            "edit-config",
            "batman",
            "-q",
            "--force",
            "--replace",
            "-"
        );
        Assert.Equal((0, """{"ttl":40,"slots":{"a":{"type":"physical"}}}"""), (result.Code, cluster["config"]));
    }

    [Theory]
    [InlineData("--apply")]
    [InlineData("--replace")]
    public async Task Does_not_write_what_came_from_stdin_unless_forced(string option)
    {
        var cluster = Given.Three();
        var result = await new Call(cluster) { Input = "ttl: 40\n" }.RunAsync("edit-config", "batman", option, "-");
        Assert.EndsWith("Use --force option to apply changes\n", result.Out, Ordinal);
        Assert.Equal((0, 0), (result.Code, cluster.Writes));
    }

    [Theory]
    [InlineData("", "stdin is not a YAML map")]
    [InlineData("just text", "stdin is not a YAML map")]
    [InlineData("a: [", "stdin")]
    public async Task Refuses_a_file_that_is_no_configuration(string text, string error)
    {
        var cluster = Given.Three();
        var result = await new Call(cluster) { Input = text }.RunAsync(
            "edit-config",
            "batman",
            "--force",
            "--replace",
            "-"
        );
        Assert.StartsWith("Error: ", result.Error, Ordinal);
        Assert.Contains(error, result.Error, Ordinal);
        Assert.Equal((1, 0), (result.Code, cluster.Writes));
    }

    [Fact]
    public async Task Names_a_file_that_cannot_be_read()
    {
        var result = await new Call(Given.Three()).RunAsync("edit-config", "batman", "--apply", "/nowhere/at all.yaml");
        Assert.StartsWith("Error: Cannot read /nowhere/at all.yaml: ", result.Error, Ordinal);
        Assert.Equal(1, result.Code);
    }
}
