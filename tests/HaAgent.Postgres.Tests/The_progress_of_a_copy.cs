using HaAgent.Core.Model;
using HaAgent.Postgres.Rejoin;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

public class The_progress_of_a_copy
{
    [Fact]
    public async Task Can_be_read_while_it_is_made_and_not_after_it()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);

        var problem = await new CopyProgress(
            context,
            every: TimeSpan.FromMilliseconds(5),
            patience: TimeSpan.FromHours(1)
        ).DuringAsync(
            async _ =>
            {
                var folder = Path.Combine(a.Options.DataDirectory, "base", "1");
                Directory.CreateDirectory(folder);
                await File.WriteAllBytesAsync(Path.Combine(folder, "one"), new byte[3000], TestServer.Stop);
                await File.WriteAllBytesAsync(
                    Path.Combine(a.Options.DataDirectory, "two"),
                    new byte[500],
                    TestServer.Stop
                );
                await Eventually.HoldsAsync(
                    "both files are counted",
                    TestServer.Soon,
                    () => context.Board.Latest.Copied == new ByteCount(3500),
                    TestServer.Stop
                );
                return "the end";
            },
            overOldFiles: false,
            TestServer.Stop
        );

        Assert.Equal("the end", problem);
        Assert.Null(context.Board.Latest.Copied);
    }

    [Theory]
    [InlineData("sleep 1000", "made no progress")]
    // A delta restore also uses CPU without writing.
    [InlineData("timeout 4 sha256sum /dev/zero", "exit code 124")]
    public async Task Ends_a_program_that_hangs_and_not_one_that_works_without_writing(string script, string end)
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        var program = new DataDirectoryProgram(context, new(context));

        var problem = await new CopyProgress(
            context,
            every: TimeSpan.FromMilliseconds(100),
            patience: TimeSpan.FromSeconds(2)
        ).DuringAsync(
            stop => program.RunAsync("method", "/bin/sh", ["-c", script], [], "", stop),
            overOldFiles: true,
            TestServer.Stop
        );

        Assert.Contains(end, problem, StringComparison.Ordinal);
    }
}
