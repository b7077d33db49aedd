using HaAgent.Hosting.Guarding;
using HaAgent.Model.Settings;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Guarding;

[Collection(typeof(NonParallelCollection))]
public class DeadlineRecordCreationTests
{
    [Fact]
    public async Task ReportsRunDirectory_WhenDiskIsFull()
    {
        using var runDirectory = TempDirectory.Create("run");
        using var disk = await FullDisk.MountAsync(runDirectory.Path);
        var error = Assert.Throws<ConfigurationException>(() =>
            LeaseGuard.OpenDeadlineRecord(runDirectory.Path, "/data/a")
        );
        Assert.Equal(("haagent.run_dir", runDirectory.Path), (error.Setting, error.Value));
        TestContext.Current.TestOutputHelper?.WriteLine(error.Message);
    }
}
