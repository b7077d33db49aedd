using System.Text.Json.Nodes;
using HaAgent.Features.Runbooks;
using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Persistence;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Tests.Versions;

/// <summary>The files of a later version are reported, and neither overwritten nor taken for absent.</summary>
public sealed class NewerFilesTests : IDisposable
{
    private const string ClusterPrefix = "/service/demo/";
    private const string NewerText = "haagent-format 2\nunknown\n";

    private readonly TempDirectory _directory = TempDirectory.Create("newer");
    private readonly ServerContext _context;

    public NewerFilesTests()
    {
        var section = new JsonObject
        {
            ["listen"] = "127.0.0.1:5432",
            ["data_dir"] = _directory.GetFilePath("data"),
            ["pgpass"] = _directory.GetFilePath("pgpass"),
            ["authentication"] = JsonNode.Parse("""{"superuser":{"username":"a"},"replication":{"username":"b"}}"""),
        };
        var options = PostgresOptions.Read(new JsonObject { ["postgresql"] = section }, "demo", "a");
        _context = new(options, [], TimeProvider.System, NullLogger.Instance, NullLogger.Instance);
    }

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _context.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task KeepsNodeRecord()
    {
        const string Content = """{"version":2,"cluster":"/service/demo/"}""";
        var file = Write("data.haagent-record", Content);
        using var record = await OpenRecordAsync();

        var result = await record.SaveAsync(new(), TestToken);

        Assert.Contains("has format version 2", result.Detail, StringComparison.Ordinal);
        Assert.True(record.Read()?.WasUnreadable);
        await AssertReportedAndUnchangedAsync(file, Content);
    }

    [Fact]
    public async Task NamesTheAttribute_WhichOutlastsTheFile()
    {
        var data = Directory.CreateDirectory(_context.DataDirectory).FullName;
        DirectoryAttribute.Write(data, "record", """{"version":2}""");
        Assert.SkipWhen(DirectoryAttribute.Read(data, "record") is null, "There are no extended attributes.");

        using var record = await OpenRecordAsync();

        Assert.Contains($"user.haagent.record of {data}", record.Newer?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeepsPromise_AndAssumesThatItIsInForce()
    {
        var file = Write("data.haagent-promise", NewerText);
        var promises = new PromiseFile(_context.Options, ClusterPrefix, TimeProvider.System);
        var now = Instant.Now(TimeProvider.System);
        var promise = new FailsafePromise(new("b"), now, now + TimeSpan.FromSeconds(30));

        Assert.True(promises.Read()?.Until > promise.Until);
        Assert.True(await promises.SaveAsync(promise, TestToken));
        await promises.DeleteAsync(promise, TestToken);

        await AssertReportedAndUnchangedAsync(file, NewerText);
    }

    [Fact]
    public void KeepsCreationMarker_AndTheFilesThatItDescribes()
    {
        var marker = Write("data.haagent-creating", NewerText);
        var leftover = Write("data/base/1", "rows");

        var directory = new DataDirectoryReader(
            _context.Options,
            _context.CreationMarker,
            _context.RewindMarker
        ).Read();
        Assert.Contains(marker, Assert.IsType<DataDirectory.Unreadable>(directory).Detail, StringComparison.Ordinal);
        Assert.Throws<IOException>(() => new DataDirectoryManager(_context).PrepareForCreation("basebackup"));
        Assert.Throws<IOException>(() => _context.CreationMarker.Write("basebackup"));
        Assert.Throws<IOException>(_context.CreationMarker.RecordAcceptedConnections);
        Assert.Throws<IOException>(_context.CreationMarker.Remove);

        Assert.Equal(NewerText, File.ReadAllText(marker));
        Assert.True(File.Exists(leftover));
    }

    /// <summary>The system identifier of the replacement is empty if the data directory had no control file.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("haagent-format 2")]
    public async Task KeepsReplacedData_WhenItsReplacementNeedsTheSpace(string system)
    {
        var marker = Write("data.replaced-20300102T030405.000Z/haagent.replaced", NewerText);
        using var replaced = new ReplacedData(_context);

        await replaced.MakeRoomForAsync(system, () => Task.FromResult<ErrorMessage?>("No space left on device"));

        await AssertReportedAndUnchangedAsync(marker, NewerText);
    }

    [Fact]
    public async Task KeepsWorkDirectory()
    {
        var version = Write("data.haagent-work/7/version", NewerText);
        File.SetUnixFileMode(
            _directory.GetFilePath("data.haagent-work"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );

        Assert.True(await new LocalOperations(_context, []).CleanUpAsync(OperationRecords.None));
        await Assert.ThrowsAsync<StepFailedException>(new DataExchange(_context, 7).BeginAsync);

        await AssertReportedAndUnchangedAsync(version, NewerText);
    }

    private string Write(string name, string content)
    {
        var file = _directory.GetFilePath(name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, content);
        return file;
    }

    private Task<NodeRecordFile> OpenRecordAsync() =>
        NodeRecordFile.OpenAsync(_context.Options, ClusterPrefix, TimeProvider.System, NullLogger.Instance);

    private async Task AssertReportedAndUnchangedAsync(string file, string content)
    {
        using var record = await OpenRecordAsync();
        var promises = new PromiseFile(_context.Options, ClusterPrefix, TimeProvider.System);

        // This clock stands still, so that a busy machine cannot cause a timeout.
        var found = await NewerFiles.FindAsync(_context.Options, record, promises, new FakeTimeProvider());
        Assert.Equal([new(file, "2")], found.ToArray());
        Assert.Equal(content, await File.ReadAllTextAsync(file, TestToken));
    }
}
