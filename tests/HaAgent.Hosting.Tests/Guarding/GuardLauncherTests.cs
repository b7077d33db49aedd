using HaAgent.Hosting.Guarding;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Guarding;

/// <summary>
/// Tests which executable runs the lease guard, the helper process that stops PostgreSQL if the agent fails to do so
/// before the lease expires.
/// </summary>
public class GuardLauncherTests
{
    [Fact]
    public void PrefersGuardExecutable_AndSwitchesExecutableAfterFailure()
    {
        using var directory = TempDirectory.Create("guard");
        var agent = CreateExecutable(directory, "haagent");
        var guardExecutable = CreateExecutable(directory, "haagent-guard");
        var launcher = new GuardLauncher(NullLogger.Instance, agent);
        Assert.Equal(guardExecutable, StartAndGetExecutable(launcher, directory));
        Assert.Equal(guardExecutable, StartAndGetExecutable(launcher, directory));
        launcher.SwitchExecutable();
        Assert.Equal(agent, StartAndGetExecutable(launcher, directory));
        launcher.SwitchExecutable();
        Assert.Equal(guardExecutable, StartAndGetExecutable(launcher, directory));
    }

    [Fact]
    public void UsesAgentExecutable_WhenGuardExecutableIsMissing()
    {
        using var directory = TempDirectory.Create("guard");
        var agent = CreateExecutable(directory, "haagent");
        Assert.Equal(agent, StartAndGetExecutable(new GuardLauncher(NullLogger.Instance, agent), directory));
    }

    [Fact]
    public void UsesAgentExecutable_WhenGuardExecutableCannotRun()
    {
        using var directory = TempDirectory.Create("guard");
        var agent = CreateExecutable(directory, "haagent");
        File.WriteAllText(directory.GetFilePath("haagent-guard"), "for another machine");
        var launcher = new GuardLauncher(NullLogger.Instance, agent);
        Assert.Null(launcher.Start(directory.GetFilePath("deadline")));
        Assert.Equal(agent, StartAndGetExecutable(launcher, directory));
    }

    /// <summary>Creates a script that suspends itself as soon as it runs.</summary>
    private static string CreateExecutable(TempDirectory directory, string name)
    {
        var file = directory.GetFilePath(name);
        TestExecutable.Write(file, "#!/bin/sh\nkill -STOP $$\n");
        return file;
    }

    /// <summary>Starts a guard, kills it, and returns the path of the executable that was used.</summary>
    private static string StartAndGetExecutable(GuardLauncher launcher, TempDirectory directory)
    {
        using var guard = launcher.Start(directory.GetFilePath("deadline"));
        Assert.NotNull(guard);
        var arguments = File.ReadAllText($"/proc/{guard.Pid}/cmdline").Split('\0');
        guard.Kill();
        return arguments[1]; // The first argument is the shell.
    }
}
