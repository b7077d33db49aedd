using HaAgent.Configuration.Options;
using HaAgent.Logging;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Logging;

public sealed class The_log_file : IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(20);

    private readonly TempFolder _folder = TempFolder.Create("log");
    private AgentLog? _log;

    private string Path => _folder.File("patroni.log");

    private string[] Lines => File.Exists(Path) ? File.ReadAllLines(Path) : [];

    [Theory]
    [InlineData(100, 2, "patroni.log j", "patroni.log.1 i", "patroni.log.2 h")]
    [InlineData(100, 0, "patroni.log a")]
    [InlineData(0, 2, "patroni.log a")]
    public void Is_rotated_as_it_grows_unless_that_is_switched_off(int size, int count, params string[] files)
    {
        Open(new() { FileSize = size, FileCount = count });
        for (var line = 'a'; line <= 'j'; line++)
        {
            Say(new string(line, 59));
        }

        Assert.True(_log!.Close(Soon));
        Assert.Equal(
            files,
            Directory
                .GetFiles(_folder.Path)
                .Order()
                .Select(f => $"{System.IO.Path.GetFileName(f)} {File.ReadAllText(f)[0]}")
        );
    }

    [Fact]
    public void Has_the_mode_that_was_asked_for_whatever_the_umask_is()
    {
        const UnixFileMode Mode =
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;
        Open(new() { Mode = Mode });
        Say("a");
        Assert.True(_log!.Close(Soon));
        Assert.Equal(Mode, File.GetUnixFileMode(Path));
    }

    [Fact]
    public async Task Goes_on_where_it_was_cut_short_and_is_made_anew_when_it_was_moved_away()
    {
        Open(new());
        Say("a");
        await WaitForAsync("a");
        File.WriteAllText(Path, ""); // Simulates logrotate's copytruncate.
        Say("b");
        await WaitForAsync("b");
        File.Move(Path, Path + ".old");
        Say("c");
        await WaitForAsync("c");
        Assert.Equal(["b"], File.ReadAllLines(Path + ".old"));
    }

    [Fact]
    public async Task On_a_full_disk_is_gone_on_with_when_there_is_room_and_tells_what_it_lacks()
    {
        File.CreateSymbolicLink(Path, "/dev/full");
        Open(new());
        Say("a");
        Say("b");
        await Eventually.HoldsAsync(
            "both records to be counted as lost",
            Soon,
            () => _log!.RecordsLost == 2,
            TestContext.Current.CancellationToken
        );
        File.Delete(Path);
        Say("c");
        await WaitForAsync("c", "QueueHandler has lost 2 log records");
    }

    [Fact]
    public async Task Begins_a_new_line_after_one_that_was_broken_off()
    {
        File.WriteAllText(Path, "broken o");
        Open(new());
        Say("a");
        await WaitForAsync("broken o", "a");
    }

    [Fact]
    public void Begins_with_its_first_line_when_the_one_before_it_ended_in_a_broken_line()
    {
        File.WriteAllText(Path, new string('x', 60));
        Open(new() { FileSize = 100, FileCount = 1 });
        Say(new string('a', 59));
        Assert.True(_log!.Close(Soon));
        Assert.Equal(new string('x', 60), File.ReadAllText(Path + ".1"));
        Assert.Equal(new string('a', 59) + "\n", File.ReadAllText(Path));
    }

    [Fact]
    public async Task That_cannot_be_rotated_says_so_once_and_is_rotated_as_before_when_it_can_be()
    {
        var obstacle = _folder.Subfolder("patroni.log.1");
        Open(new() { FileSize = 100, FileCount = 1 });
        Say(new string('a', 59));
        Say(new string('b', 59));
        await Eventually.HoldsAsync(
            "the warning to be written",
            Soon,
            () => Lines is [_, _, _],
            TestContext.Current.CancellationToken
        );
        Assert.Contains("patroni.log cannot be rotated", Lines[2], StringComparison.Ordinal);
        Say(new string('c', 59));
        await Eventually.HoldsAsync(
            "the next line to be written",
            Soon,
            () => Lines is [_, _, _, _],
            TestContext.Current.CancellationToken
        );
        Directory.Delete(obstacle);
        foreach (var line in (string[])[new('d', 59), new('e', 59)])
        {
            Say(line);
            await WaitForAsync(line);
        }

        Assert.Equal([new string('d', 59)], File.ReadAllLines(Path + ".1"));
    }

    [Fact]
    public async Task That_hangs_holds_up_neither_the_start_nor_the_next_log()
    {
        var hung = _folder.Subfolder("hung");
        Fifo.Create(System.IO.Path.Join(hung, "patroni.log")); // Opening a FIFO without a reader blocks.
        var options = Open(new() { Directory = hung, MaxQueueSize = 2 });
        Say("lost in the file that hangs");
        await Eventually.HoldsAsync(
            "the writer to block",
            Soon,
            () => _log!.QueueLength == 0,
            TestContext.Current.CancellationToken
        );
        Say("a");
        Say("b");
        Say("dropped");
        Assert.Equal((2, 1), (_log!.QueueLength, _log.RecordsLost));
        _log.Apply(options with { Directory = _folder.Path });
        Say("c");
        await WaitForAsync("c", "QueueHandler has lost 1 log records");
    }

    public void Dispose()
    {
        _log?.Dispose();
        _folder.Dispose();
    }

    private LogOptions Open(LogOptions options)
    {
        options = options with { Directory = options.Directory ?? _folder.Path, Format = "%(message)s" };
        _log = new(options, TimeProvider.System);
        return options;
    }

    private void Say(string line) => _log!.CreateLogger("HaAgent.Core").LogInformation("{Line}", line);

    private Task WaitForAsync(params string[] lines) =>
        Eventually.HoldsAsync(
            $"the file contains {string.Join(", ", lines)}",
            Soon,
            () => Lines.SequenceEqual(lines),
            TestContext.Current.CancellationToken
        );
}
