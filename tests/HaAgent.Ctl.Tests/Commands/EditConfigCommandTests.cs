using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class EditConfigCommandTests
{
    [Fact]
    public async Task ShowsDiffAndConfirmsBeforeWriting()
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster) { Input = "y\n" }.RunAsync(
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
        Assert.Equal(0, result.ExitCode);
        Assert.EndsWith("checked against a server's catalog (no member runs HaAgent)\n", result.Error, Ordinal);
    }

    [Theory]
    [InlineData("n\n", 0, "")]
    [InlineData("\n", 0, "")]
    [InlineData("", 1, "Aborted!\n")]
    public async Task WritesNothing_WhenNotConfirmed(string input, int code, string error)
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster) { ProgramName = "patronictl", Input = input }.RunAsync(
            "edit-config",
            "batman",
            "-s",
            "ttl=60"
        );
        Assert.Equal(
            (code, error, 0, SampleClusters.DefaultConfig),
            (result.ExitCode, result.Error, cluster.Writes, cluster["config"])
        );
        Assert.EndsWith("Apply these changes? [y/N]: ", result.Out, Ordinal);
    }

    [Fact]
    public async Task PrintsOnlyResult_WhenForcedAndQuiet()
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "-q", "--force", "-s", "ttl=60");
        Assert.Equal((0, "Configuration changed\n", 1), (result.ExitCode, result.Out, cluster.Writes));
    }

    [Theory]
    [InlineData("Not changed\n")]
    [InlineData("", "-q")]
    public async Task WritesNothing_WhenNothingChanged(string expectedOutput, params string[] arguments)
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster).RunAsync([
            "edit-config",
            "batman",
            "--force",
            "-s",
            "ttl=30.0",
            "-s",
            "gone=null",
            .. arguments,
        ]);
        Assert.Equal((0, expectedOutput, 0), (result.ExitCode, result.Out, cluster.Writes));
    }

    [Theory]
    [InlineData("x=on", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"x":true}""")]
    [InlineData("x=yes", """{"ttl":30,"loop_wait":10,"retry_timeout":10,"x":true}""")]
    // A different type counts as a change.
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
    public async Task SetsValueAtPath(string assignment, string stored)
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster).RunAsync(
            "edit-config",
            "batman",
            "-q",
            "--force",
            "--set",
            assignment
        );
        Assert.Equal((0, "Configuration changed\n", stored), (result.ExitCode, result.Out, cluster["config"]));
    }

    [Fact]
    public async Task RemovesEmptyParents()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"ttl":30,"postgresql":{"parameters":{"a.b":1}}}""";
        await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "-q", "--force", "-p", "a.b=null");
        Assert.Equal("""{"ttl":30}""", cluster["config"]);
    }

    [Fact]
    public async Task RejectsSettingWithoutValue()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "edit-config",
            "batman",
            "-s",
            "ttl"
        );
        Assert.Equal((1, "Error: Invalid parameter setting ttl\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task KeepsLastValueOfDuplicateKey()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"ttl":30,"loop_wait":10,"ttl":20.50}""";
        await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "-q", "--force", "-s", "loop_wait=5");
        Assert.Equal("""{"ttl":20.50,"loop_wait":5}""", cluster["config"]);
    }

    [Fact]
    public async Task Fails_WhenConfigKeyIsMissing()
    {
        var result = await new InProcessCtl().RunAsync("edit-config", "nowhere", "-s", "ttl=30");
        Assert.Equal(
            (
                1,
                "Error: The config key does not exist in the cluster nowhere. Check the name, and start an agent, which writes the key even if its server cannot start.\n"
            ),
            (result.ExitCode, result.Error)
        );
    }

    [Fact]
    public async Task Fails_WhenConfigChangesConcurrently()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster.BeforeWrite = other => other["config"] = """{"ttl":99}""";
        var result = await new InProcessCtl(cluster).RunAsync("edit-config", "batman", "--force", "-s", "ttl=60");
        Assert.Equal(
            (1, "Error: Config modification aborted due to concurrent changes\n"),
            (result.ExitCode, result.Error)
        );
        Assert.Equal("""{"ttl":99}""", cluster["config"]);
    }

    [Fact]
    public async Task AppliesFileBeforeIndividualSettings()
    {
        using var directory = new CtlTestDirectory();
        var file = directory.Write("change.yaml", "retry_timeout: null\npostgresql:\n  use_slots: on\nttl: '30'\n");
        var cluster = SampleClusters.ThreeMembers();
        await new InProcessCtl(cluster).RunAsync(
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
    public async Task ReplacesWholeConfigurationWithFile()
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster) { Input = "ttl: 40\nslots:\n  a: {type: physical}\n" }.RunAsync(
            "edit-config",
            "batman",
            "-q",
            "--force",
            "--replace",
            "-"
        );
        Assert.Equal((0, """{"ttl":40,"slots":{"a":{"type":"physical"}}}"""), (result.ExitCode, cluster["config"]));
    }

    [Theory]
    [InlineData("--apply")]
    [InlineData("--replace")]
    public async Task DoesNotWriteInputFromStdin_UnlessForced(string option)
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster) { Input = "ttl: 40\n" }.RunAsync(
            "edit-config",
            "batman",
            option,
            "-"
        );
        Assert.EndsWith("Use --force option to apply changes\n", result.Out, Ordinal);
        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
    }

    [Theory]
    [InlineData("", "stdin is not a YAML map")]
    [InlineData("just text", "stdin is not a YAML map")]
    [InlineData("a: [", "stdin")]
    public async Task RejectsFileThatIsNotYamlMapping(string text, string error)
    {
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster) { Input = text }.RunAsync(
            "edit-config",
            "batman",
            "--force",
            "--replace",
            "-"
        );
        Assert.StartsWith("Error: ", result.Error, Ordinal);
        Assert.Contains(error, result.Error, Ordinal);
        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
    }

    [Fact]
    public async Task ReportsUnreadableFile()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "edit-config",
            "batman",
            "--apply",
            "/nowhere/at all.yaml"
        );
        Assert.StartsWith("Error: Cannot read /nowhere/at all.yaml: ", result.Error, Ordinal);
        Assert.Equal(1, result.ExitCode);
    }
}
