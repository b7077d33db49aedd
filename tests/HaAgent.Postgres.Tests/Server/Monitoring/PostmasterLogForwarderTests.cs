using System.IO.Pipes;
using System.Text;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public sealed class PostmasterLogForwarderTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly AnonymousPipeServerStream _pipe = new(PipeDirection.In);
    private readonly StreamReader _output;
    private string _path = Path.Join(Path.GetTempPath(), $"ha-log-{Path.GetRandomFileName()}");

    public PostmasterLogForwarderTests() => _output = new StreamReader(_pipe, Encoding.ASCII);

    public void Dispose()
    {
        _output.Dispose();
        _pipe.Dispose();
        File.Delete(_path);
        File.Delete(_path + ".position");
    }

    [Fact]
    public async Task ContinuesWherePreviousAgentStopped()
    {
        using (Start())
        {
            await AppendAsync("echo first");
            Assert.Equal("first", await ReadLineAsync());
        }

        await AppendAsync("echo second");
        using var next = Start();
        Assert.Equal("second", await ReadLineAsync());
    }

    [Fact]
    public async Task FollowsFile_WhenItIsTruncatedOrReplaced()
    {
        using var forwarder = Start();
        await AppendAsync("echo the first line");
        Assert.Equal("the first line", await ReadLineAsync());

        await AppendAsync("truncate --size 0 \"$0\"; echo short");
        Assert.Equal("short", await ReadLineAsync());

        File.Delete(_path);
        await AppendAsync("echo in another file");
        Assert.Equal("in another file", await ReadLineAsync());
    }

    /// <summary>A disk usually supports the removal of a range, and tmpfs supports only holes.</summary>
    [Theory]
    [InlineData("/var/tmp")]
    [InlineData("/dev/shm")]
    [Slow]
    public async Task LosesNoLine_WhenFileIsTrimmedDuringWrites(string directory)
    {
        const int Lines = 20_000;
        _path = Path.Join(directory, Path.GetFileName(_path));
        using var forwarder = Start();

        var writer = AppendAsync($"for i in $(seq {Lines}); do printf '%1000d\\n' $i; done");
        for (var line = 1; line <= Lines; line++)
        {
            Assert.Equal($"{line, 1000}", await ReadLineAsync());
        }

        await writer;
        await WaitForDiskUsageAsync(2 * LogSpool.TrimBytes);
    }

    [Fact]
    public async Task LimitsFileAndKeepsNewestOutput_WhenDestinationIsBlocked()
    {
        using var forwarder = Start();

        await AppendAsync($"yes $(printf %01000d 0) | head -c {2 * LogSpool.MaxUnreadBytes}; echo; echo last");

        await WaitForDiskUsageAsync(LogSpool.MaxUnreadBytes + (2 * LogSpool.TrimBytes));
        while (await ReadLineAsync() != "last") { }
    }

    [Fact]
    public async Task QuotesStartupError_WhenFileIsTrimmedDuringStart()
    {
        await AppendAsync($"yes | head -c {LogSpool.TrimBytes + (2 * LogTail.MaxTailBytes)}");
        var tail = LogTail.Begin(_path);
        await AppendAsync("echo FATAL");
        using var spool = new LogSpool(_path);
        var buffer = new byte[LogTail.MaxTailBytes];
        while (spool.ReadLines(buffer) > 0) { }

        spool.Trim(isIdle: false);

        Assert.EndsWith("FATAL", tail.Read(), StringComparison.Ordinal);
    }

    private PostmasterLogForwarder Start() =>
        PostmasterLogForwarder.Start(_path, NullLogger.Instance, (int)_pipe.ClientSafePipeHandle.DangerousGetHandle());

    /// <summary>Runs a shell script whose output is opened with <c>O_APPEND</c>, like the postmaster's.</summary>
    private async Task AppendAsync(string script) =>
        (await CommandRunner.RunAsync("/bin/sh", ["-c", $"exec >>\"$0\"; {script}", _path], Timeout)).EnsureSuccess();

    private Task<string?> ReadLineAsync() =>
        _output.ReadLineAsync().WaitAsync(Timeout, TestContext.Current.CancellationToken);

    private Task<TimeSpan> WaitForDiskUsageAsync(long maxBytes) =>
        Eventually.HoldsAsync($"the file uses at most {maxBytes} bytes", Timeout, async () =>
        {
            var usage = await CommandRunner.RunAsync("du", ["--block-size=1", _path], Timeout);
            return long.TryParse(usage.Out.Split('\t')[0], out var bytes) && bytes <= maxBytes;
        });
}
