using System.Text;
using HaAgent.Diagnostics.Events;
using HaAgent.Features.Health.Checks;
using HaAgent.Hosting.Events;
using HaAgent.Model.Events;
using HaAgent.Postgres.Server.Persistence;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Events;

public sealed class EventJournalTests : IDisposable
{
    private const int MaxSize = 16 << 10;
    private readonly TempDirectory _directory = TempDirectory.Create("events");

    private string Location => _directory.GetFilePath("sub/journal");

    internal static ClusterEvent CreateEvent(string id, string kind = EventKinds.Problem) =>
        new()
        {
            Id = id,
            Time = DateTimeOffset.UnixEpoch,
            Member = "a",
            Kind = kind,
            Message = "something happened",
            Initiator = EventInitiator.Agent,
        };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task StaysWithinLimit_AndKeepsLeaderChanges()
    {
        await WriteAsync([
            CreateEvent("change", EventKinds.LeaderChange),
            .. Enumerable.Range(1, 1000).Select(number => CreateEvent($"{number}")),
        ]);
        Assert.InRange(new FileInfo(Location).Length, MaxSize / 2, MaxSize);
        var page = await WriteAsync();
        Assert.Equal(("change", "1000", null), (page.Events[0].Id, page.Events[^1].Id, page.Problem));
    }

    [Fact]
    public async Task SkipsCorruptLines_AndRepairsTheFile()
    {
        await WriteAsync(CreateEvent("1"));
        File.AppendAllBytes(Location, [0, 0xff, (byte)'\n', .. "null\n{}\n{\"id\":\"to"u8]);
        var problem = (await WriteAsync(CreateEvent("2"))).Problem;
        Assert.Contains("4 damaged lines were skipped", problem, StringComparison.Ordinal);
        var page = await WriteAsync();
        Assert.Equal(["1", "2"], page.Events.Select(entry => entry.Id));
        Assert.Null(page.Problem);
        Assert.True(File.Exists(Location + ".corrupt"));
    }

    [Fact]
    public async Task ServesFromMemoryAndSavesLater_WhenFileCannotBeWritten()
    {
        File.WriteAllText(Path.GetDirectoryName(Location)!, "");
        using var journal = Open();
        journal.Add(CreateEvent("1"));
        await journal.FlushAsync();
        Assert.Contains("cannot be written", Read(journal).Problem, StringComparison.Ordinal);
        Assert.Single(Read(journal).Events);

        File.Delete(Path.GetDirectoryName(Location)!);
        await journal.FlushAsync();
        Assert.Null(Read(journal).Problem);
        Assert.Single((await WriteAsync()).Events);
    }

    [Fact]
    public async Task HasAFault_WhenFileCannotBeWrittenButNotWhenDisabled()
    {
        File.WriteAllText(Path.GetDirectoryName(Location)!, "");
        using var journal = Open();
        journal.Add(CreateEvent("1"));
        await journal.FlushAsync();
        Assert.Contains("cannot be written", journal.Fault, StringComparison.Ordinal);
        Assert.Equal("event_journal", Assert.Single(HostChecks.CheckJournal(journal.Fault)).Id);

        journal.SetMaxSize(0);
        Assert.Null(journal.Fault);
    }

    [Fact]
    public async Task ServesFromMemory_WhenDiskHangs()
    {
        await WriteAsync(CreateEvent("1"));
        var fifo = _directory.GetFilePath("fifo");
        Fifo.Create(fifo);
        File.Delete(Location);
        File.CreateSymbolicLink(Location, fifo); // Opening a FIFO blocks until it has a writer.
        using var journal = Open();
        journal.Add(CreateEvent("2"));
        await Eventually.HoldsAsync(
            "the hung disk is reported",
            TimeSpan.FromSeconds(30),
            () => Read(journal).Problem?.Contains("does not respond", StringComparison.Ordinal) == true,
            TestContext.Current.CancellationToken
        );
        Assert.Equal("2", Assert.Single(Read(journal).Events).Id);

        // An exclusive lock would conflict with the lock of the reader that this call unblocks.
        File.Open(fifo, FileMode.Open, FileAccess.Write, FileShare.ReadWrite).Dispose();
    }

    [Fact]
    public async Task CursorSelectsLaterEvents_AlsoFromRestartedAgent()
    {
        var old = await WriteAsync(CreateEvent("1"));
        // Sequence numbers start at the current millisecond, so the restart must not happen within the same one.
        await Eventually.HoldsAsync(
            "the clock has passed the old cursor",
            TimeSpan.FromSeconds(30),
            () => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() * 1000 > old.Cursor,
            TestContext.Current.CancellationToken
        );
        using var journal = Open();
        await journal.FlushAsync();
        var cursor = Read(journal).Cursor;
        journal.Add(CreateEvent("2"));
        Assert.Equal("2", Assert.Single(Read(journal, cursor).Events).Id);
        Assert.Equal("2", Read(journal, old.Cursor).Events[^1].Id);
        Assert.Equal(2, Read(journal, long.MaxValue).Events.Length);
        await journal.FlushAsync();
    }

    [Fact]
    public async Task KeepsTheFile_WhenDisabledAndEnabledAgain()
    {
        await WriteAsync(CreateEvent("1"));
        using var journal = Open();
        await journal.FlushAsync();
        journal.SetMaxSize(0);
        journal.Add(CreateEvent("2"));
        journal.SetMaxSize(MaxSize);
        await journal.FlushAsync();
        Assert.Equal("1", Assert.Single(Read(journal).Events).Id);
    }

    private static EventPage Read(EventJournal journal, long after = 0) =>
        EventPage.Parse(Encoding.UTF8.GetString(journal.Read(new EventQuery(after))))!;

    private EventJournal Open()
    {
        var journal = new EventJournal(new EventJournalFile(Location), TimeProvider.System, NullLogger.Instance);
        journal.SetMaxSize(MaxSize);
        return journal;
    }

    /// <summary>Simulates one run of an agent, and returns its journal.</summary>
    private async Task<EventPage> WriteAsync(params ClusterEvent[] events)
    {
        using var journal = Open();
        Array.ForEach(events, journal.Add);
        await journal.FlushAsync();
        return Read(journal);
    }
}
