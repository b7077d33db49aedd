using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Editing;

public class ExternalEditorTests
{
    [Fact]
    public async Task UsesPrivateTemporaryFileAndDeletesIt()
    {
        using var directory = new CtlTestDirectory();
        var editor = directory.WriteScript(
            "my editor",
            $"stat -c %a \"$1\" >'{directory.Path}/mode'; echo \"$1\" >'{directory.Path}/name'; sed -i s/30/45/ \"$1\""
        );
        var cluster = SampleClusters.ThreeMembers();
        var result = await new InProcessCtl(cluster, "a/b")
        {
            Input = "y\n",
            Environment = new() { ["EDITOR"] = editor },
        }.RunAsync("edit-config", "a/b");
        Assert.Equal((0, """{"loop_wait":10,"retry_timeout":10,"ttl":45}"""), (result.ExitCode, cluster["config"]));
        Assert.Equal("600\n", directory.Read("mode"));
        var edited = directory.Read("name").Trim();
        Assert.Matches("/a_b-config-[^/]+\\.yaml$", edited);
        Assert.False(File.Exists(edited), edited);
    }

    [Fact]
    public async Task FindsViInPath_WhenEditorIsNotSet()
    {
        using var directory = new CtlTestDirectory();
        directory.WriteScript("vi", "/bin/true");
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            Environment = new() { ["PATH"] = directory.Path },
        }.RunAsync("edit-config", "batman");
        Assert.Equal((0, "Not changed\n"), (result.ExitCode, result.Out));
    }

    [Fact]
    public async Task Fails_WhenNoEditorIsAvailable()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync("edit-config", "batman");
        Assert.Equal(
            (1, "Error: EDITOR environment variable is not set. editor or vi are not available\n"),
            (result.ExitCode, result.Error)
        );
    }

    [Fact]
    public async Task DoesNotSplitEditorVariableIntoArguments()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            Environment = new() { ["EDITOR"] = "vim -R" },
        }.RunAsync("edit-config", "batman");
        Assert.StartsWith(
            "Error: Cannot start the editor vim -R. Set EDITOR to the path of a program. Cause: ",
            result.Error,
            Ordinal
        );
        Assert.Equal(1, result.ExitCode);
    }

    [Fact]
    public async Task IgnoresCtrlC_WhileEditorIsRunning()
    {
        using var directory = new CtlTestDirectory();
        var editor = directory.WriteScript(
            "editor",
            $"touch '{directory.Path}/open'; while [ -e '{directory.Path}/open' ]; do sleep 0.01; done"
        );
        var runner = new InProcessCtl(SampleClusters.ThreeMembers()) { Environment = new() { ["EDITOR"] = editor } };
        var running = runner.RunAsync("edit-config", "batman");
        var markerFile = Path.Combine(directory.Path, "open");
        Assert.True(
            SpinWait.SpinUntil(() => File.Exists(markerFile), TimeSpan.FromSeconds(30)),
            "the editor did not start within 30 s"
        );
        runner.Interrupts.Interrupt();
        File.Delete(markerFile);
        var result = await running;
        Assert.Equal((0, "Not changed\n"), (result.ExitCode, result.Out));
    }

    [Fact]
    public async Task WritesNothing_WhenEditorFails()
    {
        using var directory = new CtlTestDirectory();
        var cluster = SampleClusters.ThreeMembers();
        var editor = directory.WriteScript("editor", "sed -i s/30/45/ \"$1\"; exit 3");
        var result = await new InProcessCtl(cluster) { Environment = new() { ["EDITOR"] = editor } }.RunAsync(
            "edit-config",
            "batman",
            "--force"
        );
        Assert.Equal(
            (1, "Error: Editor exited with return code 3\n", 0),
            (result.ExitCode, result.Error, cluster.Writes)
        );
    }
}
