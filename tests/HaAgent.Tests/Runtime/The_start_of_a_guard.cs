using HaAgent.Guarding;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Runtime;

public class The_start_of_a_guard
{
    [Fact]
    public void Takes_the_small_program_and_after_one_that_did_not_watch_the_other()
    {
        using var folder = TempFolder.Create("guard");
        var agent = Program(folder, "haagent");
        var small = Program(folder, "haagent-guard");
        var start = new GuardStart(NullLogger.Instance, agent);
        Assert.Equal(small, Started(start, folder));
        Assert.Equal(small, Started(start, folder));
        start.TakeTheOther();
        Assert.Equal(agent, Started(start, folder));
        start.TakeTheOther();
        Assert.Equal(small, Started(start, folder));
    }

    [Fact]
    public void Takes_the_agent_s_own_program_where_the_small_one_is_missing()
    {
        using var folder = TempFolder.Create("guard");
        var agent = Program(folder, "haagent");
        Assert.Equal(agent, Started(new GuardStart(NullLogger.Instance, agent), folder));
    }

    [Fact]
    public void Takes_the_agent_s_own_program_after_a_small_one_that_cannot_be_run()
    {
        using var folder = TempFolder.Create("guard");
        var agent = Program(folder, "haagent");
        File.WriteAllText(folder.File("haagent-guard"), "for another machine");
        var start = new GuardStart(NullLogger.Instance, agent);
        Assert.Null(start.Start(folder.File("deadline")));
        Assert.Equal(agent, Started(start, folder));
    }

    /// <summary>Creates a script that suspends itself as soon as it runs.</summary>
    private static string Program(TempFolder folder, string name)
    {
        var file = folder.File(name);
        File.WriteAllText(file, "#!/bin/sh\nkill -STOP $$\n");
        File.SetUnixFileMode(file, (UnixFileMode)0b111_101_101);
        return file;
    }

    /// <summary>Starts a guard, kills it, and returns the path of the executable that was used.</summary>
    private static string Started(GuardStart start, TempFolder folder)
    {
        using var guard = start.Start(folder.File("deadline"));
        Assert.NotNull(guard);
        var words = File.ReadAllText($"/proc/{guard.Pid}/cmdline").Split('\0');
        guard.Kill();
        return words[1]; // The first argument is the shell.
    }
}
