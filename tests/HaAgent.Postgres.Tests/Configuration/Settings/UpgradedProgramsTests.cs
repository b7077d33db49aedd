using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Configuration.Settings;

public class UpgradedProgramsTests
{
    /// <summary>A shutdown needs the path of <c>pg_ctl</c> even if the disk hangs.</summary>
    [Fact]
    public async Task AreNotReadAgain_AfterAConfigurationChange()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        var configured = context.Configuration.BinDirectory;
        context.Configuration.SetUpgradedPrograms(major: 99, "/new/bin");

        context.Configure(a.Options, []);
        Assert.Equal(configured, context.Configuration.BinDirectory);

        context.Configuration.RefreshBinDirectory();
        context.Configure(a.Options, []);
        Assert.Equal("/new/bin", context.Configuration.BinDirectory);
    }
}
