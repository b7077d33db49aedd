using HaAgent.Configuration.Options;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Guarding;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Model.Settings;
using HaAgent.Platform.Linux;
using HaAgent.Setup;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Hosting.Tests.AgentProcess;

/// <summary>
/// Another user has placed a link at the path of one of the agent's files. The agent must not write through the link.
/// </summary>
public sealed class PlantedLinkTests : IDisposable
{
    private const string Data = "/nowhere/data";

    private readonly TempDirectory _directory = TempDirectory.Create("planted");

    public PlantedLinkTests() => File.WriteAllText(LinkTarget, "");

    private string LinkTarget => _directory.GetFilePath("victim");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("--symbolic")]
    [InlineData("--physical")]
    public async Task RefusesLinks_InRunDirectory(string kind)
    {
        await LinkAsync(kind, $"agent-{DataDirectoryKey.Compute(Data)}.lock");
        await LinkAsync(kind, $"deadline-{DataDirectoryKey.Compute(Data)}");
        Assert.Throws<ConfigurationException>(() => InstanceLock.Acquire(_directory.Path, Data));
        Assert.Throws<ConfigurationException>(() => LeaseGuard.OpenDeadlineRecord(_directory.Path, Data));
        Assert.Empty(File.ReadAllBytes(LinkTarget));
    }

    [Theory]
    [InlineData("--symbolic")]
    [InlineData("--physical")]
    public async Task RefusesToWriteGeneratedConfiguration_ThroughLink(string kind)
    {
        var arguments = AgentArguments.Parse(["--generate-sample-config", await LinkAsync(kind, "new.yml")], out _)!;
        await Assert.ThrowsAsync<ConfigurationException>(() => GenerateCommand.RunAsync(arguments));
        Assert.Empty(File.ReadAllBytes(LinkTarget));
    }

    [Fact]
    public async Task DoesNotLogThroughAHardLink()
    {
        await LinkAsync("--physical", "patroni.log");
        using var log = new AgentLog(new LogOptions { Directory = _directory.Path }, TimeProvider.System);
        HostLog.Notice(log.CreateLogger("HaAgent.Test"), "a line");
        log.Close(TimeSpan.FromSeconds(30));
        Assert.Equal((0, 1), (File.ReadAllBytes(LinkTarget).Length, log.RecordsLost));
    }

    private async Task<string> LinkAsync(string kind, string name)
    {
        (
            await CommandRunner.RunAsync(
                "ln",
                [kind, LinkTarget, _directory.GetFilePath(name)],
                TimeSpan.FromSeconds(30)
            )
        ).EnsureSuccess();
        return _directory.GetFilePath(name);
    }
}
