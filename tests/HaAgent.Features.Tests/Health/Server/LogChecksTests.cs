using HaAgent.Features.Health.Server;
using HaAgent.Model.Server;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;

namespace HaAgent.Features.Tests.Health.Server;

public class LogChecksTests
{
    [Fact]
    public async Task ReportsTheLastError_WhenTheDataDirectoryIsUnreadable()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        context.Readings.Update(before => before with { Directory = new DataDirectory.Unreadable("I/O error") });
        File.WriteAllText(a.Options.PostmasterLog, "FATAL:  an unexpected error\n");
        var member = new CheckedMember(new("demo", new("a")), context.Configuration, IsLeader: false);

        var findings = new LogChecks(context).Run(member, shouldStream: false, startError: null);

        Assert.Contains(findings, finding => finding.Id == "server_error");
    }
}
