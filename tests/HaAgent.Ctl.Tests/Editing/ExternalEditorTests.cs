using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Editing;

public class ExternalEditorTests
{
    [Fact]
    public async Task Gets_the_configuration_in_a_file_of_the_operator_alone_that_is_gone_afterwards()
    {
        using var folder = new TemporaryFolder();
        var editor = folder.Script(
            "my editor",
            $"stat -c %a \"$1\" >'{folder.Path}/mode'; echo \"$1\" >'{folder.Path}/name'; sed -i s/30/45/ \"$1\""
        );
        var cluster = Given.Three();
        var result = await new Call(cluster, "a/b")
        {
            Input = "y\n",
            Environment = new() { ["EDITOR"] = editor },
        }.RunAsync("edit-config", "a/b");
        Assert.Equal((0, """{"loop_wait":10,"retry_timeout":10,"ttl":45}"""), (result.Code, cluster["config"]));
        Assert.Equal("600\n", folder.Read("mode"));
        var edited = folder.Read("name").Trim();
        Assert.Matches("/a_b-config-[^/]+\\.yaml$", edited);
        Assert.False(File.Exists(edited), edited);
    }

    [Fact]
    public async Task Is_found_in_the_path_when_none_is_chosen()
    {
        using var folder = new TemporaryFolder();
        folder.Script("vi", "/bin/true");
        var result = await new Call(Given.Three()) { Environment = new() { ["PATH"] = folder.Path } }.RunAsync(
            "edit-config",
            "batman"
        );
        Assert.Equal((0, "Not changed\n"), (result.Code, result.Out));
    }

    [Fact]
    public async Task Is_missed_when_there_is_none()
    {
        var result = await new Call(Given.Three()).RunAsync("edit-config", "batman");
        Assert.Equal(
            (1, "Error: EDITOR environment variable is not set. editor or vi are not available\n"),
            (result.Code, result.Error)
        );
    }

    [Fact]
    public async Task Is_one_program_and_not_a_command_line()
    {
        var result = await new Call(Given.Three()) { Environment = new() { ["EDITOR"] = "vim -R" } }.RunAsync(
            "edit-config",
            "batman"
        );
        Assert.StartsWith(
            "Error: Cannot start the editor vim -R, set EDITOR to the path of a program: ",
            result.Error,
            Ordinal
        );
        Assert.Equal(1, result.Code);
    }

    [Fact]
    public async Task Has_interrupts_to_itself()
    {
        using var folder = new TemporaryFolder();
        var editor = folder.Script(
            "editor",
            $"touch '{folder.Path}/open'; while [ -e '{folder.Path}/open' ]; do sleep 0.01; done"
        );
        var call = new Call(Given.Three()) { Environment = new() { ["EDITOR"] = editor } };
        var running = call.RunAsync("edit-config", "batman");
        var open = Path.Combine(folder.Path, "open");
        Assert.True(
            SpinWait.SpinUntil(() => File.Exists(open), TimeSpan.FromSeconds(30)),
            "the editor did not start within 30 s"
        );
        call.Interrupts.Interrupt();
        File.Delete(open);
        var result = await running;
        Assert.Equal((0, "Not changed\n"), (result.Code, result.Out));
    }

    [Fact]
    public async Task Stops_everything_when_it_fails()
    {
        using var folder = new TemporaryFolder();
        var cluster = Given.Three();
        var editor = folder.Script("editor", "sed -i s/30/45/ \"$1\"; exit 3");
        var result = await new Call(cluster) { Environment = new() { ["EDITOR"] = editor } }.RunAsync(
            "edit-config",
            "batman",
            "--force"
        );
        Assert.Equal((1, "Error: Editor exited with return code 3\n", 0), (result.Code, result.Error, cluster.Writes));
    }
}
