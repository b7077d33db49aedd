using HaAgent.Configuration.Options;
using HaAgent.Core.Settings;
using HaAgent.Guard;
using HaAgent.Guarding;
using HaAgent.Logging;
using HaAgent.Runtime;
using HaAgent.Setup;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Tests.Runtime;

/// <summary>
/// Another user has placed a link at the path of one of the agent's files. The agent must not write through it.
/// </summary>
public sealed class PlantedLinkTests : IDisposable
{
    private const string Data = "/nowhere/data";

    private readonly TempFolder _folder = TempFolder.Create("planted");

    public PlantedLinkTests() => File.WriteAllText(Victim, "");

    private string Victim => _folder.File("victim");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("--symbolic")]
    [InlineData("--physical")]
    public async Task RefusesTheFilesOfTheRunDirectory(string kind)
    {
        await LinkAsync(kind, $"agent-{DataDirectoryKey.Of(Data)}.lock");
        await LinkAsync(kind, $"deadline-{DataDirectoryKey.Of(Data)}");
        Assert.Throws<ConfigurationException>(() => InstanceLock.Take(_folder.Path, Data));
        Assert.Throws<ConfigurationException>(() => LeaseGuard.OpenWord(_folder.Path, Data));
        Assert.Empty(File.ReadAllBytes(Victim));
    }

    [Theory]
    [InlineData("--symbolic")]
    [InlineData("--physical")]
    public async Task RefusesToGenerateAConfiguration(string kind)
    {
        var line = CommandLine.Parse(["--generate-sample-config", await LinkAsync(kind, "new.yml")], out _)!;
        await Assert.ThrowsAsync<ConfigurationException>(() => GenerateCommand.RunAsync(line));
        Assert.Empty(File.ReadAllBytes(Victim));
    }

    [Fact]
    public async Task DoesNotLogThroughAHardLink()
    {
        await LinkAsync("--physical", "patroni.log");
        using var log = new AgentLog(new LogOptions { Directory = _folder.Path }, TimeProvider.System);
        HostLog.Notice(log.CreateLogger("HaAgent.Test"), "a line");
        log.Close(TimeSpan.FromSeconds(30));
        Assert.Equal((0, 1), (File.ReadAllBytes(Victim).Length, log.RecordsLost));
    }

    private async Task<string> LinkAsync(string kind, string name)
    {
        (await Command.RunAsync("ln", [kind, Victim, _folder.File(name)], TimeSpan.FromSeconds(30))).OrThrow();
        return _folder.File(name);
    }
}
