using HaAgent.Configuration.Options;
using HaAgent.Hosting.Logging;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Logging;

public sealed class LogFileTests : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private readonly TempDirectory _directory = TempDirectory.Create("log");
    private AgentLog? _log;

    private string Path => _directory.GetFilePath("patroni.log");

    private string[] Lines => File.Exists(Path) ? File.ReadAllLines(Path) : [];

    [Theory]
    [InlineData(100, 2, "patroni.log j", "patroni.log.1 i", "patroni.log.2 h")]
    [InlineData(100, 0, "patroni.log a")]
    [InlineData(0, 2, "patroni.log a")]
    public void RotatesBySize_UnlessRotationIsOff(int size, int count, params string[] files)
    {
        Open(new() { FileSize = size, FileCount = count });
        for (var line = 'a'; line <= 'j'; line++)
        {
            WriteLine(new string(line, 59));
        }

        Assert.True(_log!.Close(WaitTimeout));
        Assert.Equal(
            files,
            Directory
                .GetFiles(_directory.Path)
                .Order()
                .Select(file => $"{System.IO.Path.GetFileName(file)} {File.ReadAllText(file)[0]}")
        );
    }

    [Fact]
    public void SetsConfiguredMode_RegardlessOfUmask()
    {
        const UnixFileMode Mode =
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
        Open(new() { Mode = Mode });
        WriteLine("a");
        Assert.True(_log!.Close(WaitTimeout));
        Assert.Equal(Mode, File.GetUnixFileMode(Path));
    }

    [Fact]
    public async Task ContinuesLogging_WhenFileIsTruncatedOrMoved()
    {
        Open(new());
        WriteLine("a");
        await WaitForAsync("a");
        File.WriteAllText(Path, ""); // Simulates logrotate's copytruncate.
        WriteLine("b");
        await WaitForAsync("b");
        File.Move(Path, Path + ".old");
        WriteLine("c");
        await WaitForAsync("c");
        Assert.Equal(["b"], File.ReadAllLines(Path + ".old"));
    }

    [Fact]
    public async Task ResumesAndReportsLoss_WhenDiskHasSpaceAgain()
    {
        File.CreateSymbolicLink(Path, "/dev/full");
        Open(new());
        WriteLine("a");
        WriteLine("b");
        await Eventually.HoldsAsync(
            "both records to be counted as lost",
            WaitTimeout,
            () => _log!.RecordsLost == 2,
            TestContext.Current.CancellationToken
        );
        File.Delete(Path);
        WriteLine("c");
        await WaitForAsync("c", "QueueHandler has lost 2 log records");
    }

    [Fact]
    public async Task StartsNewLine_AfterPartialLine()
    {
        File.WriteAllText(Path, "broken o");
        Open(new());
        WriteLine("a");
        await WaitForAsync("broken o", "a");
    }

    [Fact]
    public void WritesNoLeadingLineBreak_WhenRotatingAfterPartialLine()
    {
        File.WriteAllText(Path, new string('x', 60));
        Open(new() { FileSize = 100, FileCount = 1 });
        WriteLine(new string('a', 59));
        Assert.True(_log!.Close(WaitTimeout));
        Assert.Equal(new string('x', 60), File.ReadAllText(Path + ".1"));
        Assert.Equal(new string('a', 59) + "\n", File.ReadAllText(Path));
    }

    [Fact]
    public async Task WarnsOnceAndRetries_WhenRotationFails()
    {
        var obstacle = _directory.CreateSubdirectory("patroni.log.1");
        Open(new() { FileSize = 100, FileCount = 1 });
        WriteLine(new string('a', 59));
        WriteLine(new string('b', 59));
        await Eventually.HoldsAsync(
            "the warning to be written",
            WaitTimeout,
            () => Lines is [_, _, _],
            TestContext.Current.CancellationToken
        );
        Assert.Contains("patroni.log cannot be rotated", Lines[2], StringComparison.Ordinal);
        WriteLine(new string('c', 59));
        await Eventually.HoldsAsync(
            "the next line to be written",
            WaitTimeout,
            () => Lines is [_, _, _, _],
            TestContext.Current.CancellationToken
        );
        Directory.Delete(obstacle);
        foreach (var line in (string[])[new('d', 59), new('e', 59)])
        {
            WriteLine(line);
            await WaitForAsync(line);
        }

        Assert.Equal([new string('d', 59)], File.ReadAllLines(Path + ".1"));
    }

    [Fact]
    public async Task BlocksNeitherStartNorReload_WhenFileHangs()
    {
        var hung = _directory.CreateSubdirectory("hung");
        Fifo.Create(System.IO.Path.Join(hung, "patroni.log")); // Opening a FIFO without a reader blocks.
        var options = Open(new() { Directory = hung, MaxQueueSize = 2 });
        WriteLine("lost in the file that hangs");
        await Eventually.HoldsAsync(
            "the writer to block",
            WaitTimeout,
            () => _log!.QueueLength == 0,
            TestContext.Current.CancellationToken
        );
        WriteLine("a");
        WriteLine("b");
        WriteLine("dropped");
        Assert.Equal((2, 1), (_log!.QueueLength, _log.RecordsLost));
        _log.Apply(options with { Directory = _directory.Path });
        WriteLine("c");
        await WaitForAsync("c", "QueueHandler has lost 1 log records");
    }

    public void Dispose()
    {
        _log?.Dispose();
        _directory.Dispose();
    }

    private LogOptions Open(LogOptions options)
    {
        options = options with { Directory = options.Directory ?? _directory.Path, Format = "%(message)s" };
        _log = new(options, TimeProvider.System);
        return options;
    }

    private void WriteLine(string line) => _log!.CreateLogger("HaAgent.Core").LogInformation("{Line}", line);

    private Task WaitForAsync(params string[] lines) =>
        Eventually.HoldsAsync(
            $"the file contains {string.Join(", ", lines)}",
            WaitTimeout,
            () => Lines.SequenceEqual(lines),
            TestContext.Current.CancellationToken
        );
}
