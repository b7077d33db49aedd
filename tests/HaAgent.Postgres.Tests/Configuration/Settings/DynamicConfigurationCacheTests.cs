using System.Text.Json.Nodes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Configuration.Settings;

public sealed class DynamicConfigurationCacheTests : IDisposable
{
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly TempDirectory _directory = TempDirectory.Create("cache");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(Owner | UnixFileMode.UserExecute, Owner)]
    [InlineData(
        Owner | UnixFileMode.UserExecute | UnixFileMode.GroupRead | UnixFileMode.GroupExecute,
        Owner | UnixFileMode.GroupRead
    )]
    public void RoundTripsWithModeOfDataDirectory(UnixFileMode directoryMode, UnixFileMode fileMode)
    {
        File.SetUnixFileMode(_directory.Path, directoryMode);
        var path = Path.Combine(_directory.Path, "patroni.dynamic.json");
        Assert.Null(DynamicConfigurationCache.Write(_directory.Path, new JsonObject { ["ttl"] = 30 }));
        Assert.Null(DynamicConfigurationCache.Write(_directory.Path, new JsonObject { ["ttl"] = 40, ["n"] = "é" }));
        Assert.Equal("""{"ttl":40,"n":"\u00e9"}""", File.ReadAllText(path));
        Assert.Equal(fileMode, File.GetUnixFileMode(path));
        Assert.Equal("40", DynamicConfigurationCache.Read(_directory.Path)!["ttl"]!.ToJsonString());
        Assert.Equal([path], Directory.GetFiles(_directory.Path));
    }

    [Fact]
    public void ReturnsNull_WhenFileIsMissingOrCorrupt()
    {
        Assert.Null(DynamicConfigurationCache.Read(_directory.Path));
        File.WriteAllText(Path.Combine(_directory.Path, "patroni.dynamic.json"), "{\"ttl\":");
        Assert.Null(DynamicConfigurationCache.Read(_directory.Path));
        Assert.StartsWith(
            "Could not write /nowhere/",
            DynamicConfigurationCache.Write("/nowhere", [])?.Text,
            StringComparison.Ordinal
        );
    }
}
