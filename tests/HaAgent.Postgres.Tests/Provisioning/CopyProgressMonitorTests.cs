using HaAgent.Model.Values;
using HaAgent.Postgres.Provisioning;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Tests.Support;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Provisioning;

public class CopyProgressMonitorTests
{
    [Fact]
    public async Task ReportsSizeOnlyDuringCopy()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);

        var problem = await new CopyProgressMonitor(
            context,
            pollInterval: TimeSpan.FromMilliseconds(5),
            stallTimeout: TimeSpan.FromHours(1)
        ).RunAsync(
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
            hasExistingFiles: false,
            TestServer.Cancellation
        );

        Assert.Equal("the end", problem);
        Assert.Null(context.Readings.Latest.CopiedBytes);
    }

    [Theory]
    [InlineData("sleep 1000", "made no progress")]
    // A command that uses CPU without writing, as a delta restore does, counts as making progress.
    [InlineData("timeout 4 sha256sum /dev/zero", "exit code 124")]
    public async Task KillsIdleCommandButNotBusyOne(string script, string expectedError)
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        var command = new DataDirectoryCommand(context, new(context));

        var problem = await new CopyProgressMonitor(
            context,
            pollInterval: TimeSpan.FromMilliseconds(100),
            stallTimeout: TimeSpan.FromSeconds(2)
        ).RunAsync(
            cancellationToken => command.RunAsync("method", "/bin/sh", ["-c", script], [], "", cancellationToken),
            hasExistingFiles: true,
            TestServer.Cancellation
        );

        Assert.Contains(expectedError, problem, StringComparison.Ordinal);
    }
}
