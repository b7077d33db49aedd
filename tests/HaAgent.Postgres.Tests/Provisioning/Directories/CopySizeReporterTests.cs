using HaAgent.Model.Values;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Provisioning.Directories;

public class CopySizeReporterTests
{
    [Fact]
    public async Task ReportsSizeOnlyDuringCopy()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);

        var problem = await new CopySizeReporter(context, pollInterval: TimeSpan.FromMilliseconds(5)).RunAsync(
            async _ =>
            {
                var directory = Path.Combine(a.Options.DataDirectory, "base", "1");
                Directory.CreateDirectory(directory);
                await File.WriteAllBytesAsync(Path.Combine(directory, "one"), new byte[3000], TestServer.Cancellation);
                await File.WriteAllBytesAsync(
                    Path.Combine(a.Options.DataDirectory, "two"),
                    new byte[500],
                    TestServer.Cancellation
                );
                await Eventually.HoldsAsync(
                    "both files are counted",
                    TestServer.WaitTimeout,
                    () => context.Readings.Latest.CopiedBytes == new ByteCount(3500),
                    TestServer.Cancellation
                );
                return "the end";
            },
            isCustom: false,
            hasExistingFiles: false,
            TestServer.Cancellation
        );

        Assert.Equal("the end", problem);
        Assert.Null(context.Readings.Latest.CopiedBytes);
    }
}
