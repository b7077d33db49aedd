using System.Text.Json.Nodes;
using HaAgent.Features.Routing.PgBouncer;
using HaAgent.Features.Runbooks;
using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Guard.Deadlines;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Persistence;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static HaAgent.Testing.Versions.RecordedFormats;

namespace HaAgent.Tests.Versions;

/// <summary>The files that an agent finds after an upgrade, or after a return to the earlier version.</summary>
public sealed class DiskRecordedSampleTests : IDisposable
{
    private const string ClusterPrefix = "/service/demo/";
    private const string SampleParent = "/var/lib/postgresql";
    private const string BootId = "00112233-4455-6677-8899-aabbccddeeff";

    private readonly TempDirectory _directory = TempDirectory.Create("formats");
    private readonly ServerContext _context;

    public DiskRecordedSampleTests()
    {
        var section = new JsonObject
        {
            ["listen"] = "127.0.0.1:5432",
            ["data_dir"] = _directory.GetFilePath("data"),
            ["pgpass"] = _directory.GetFilePath("pgpass"),
            ["authentication"] = JsonNode.Parse("""{"superuser":{"username":"a"},"replication":{"username":"b"}}"""),
        };
        var options = PostgresOptions.Read(new JsonObject { ["postgresql"] = section }, "demo", "a");
        _context = new(options, [], new FakeTimeProvider(SampleRecords.Time), NullLogger.Instance, NullLogger.Instance);
    }

    private PostgresOptions Options => _context.Options;

    private string Parent => _directory.Path;

    public void Dispose()
    {
        _context.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public void KeepsNodeRecord()
    {
        var record = new NodeRecord
        {
            SystemIdentifier = "7710413840860529352",
            CopyId = "inode:12",
            Generation = 7,
            LastingState = new(Drained: ["b"], OldDataOn: ["a"], Revoked: []) { Revision = 5 },
            PreviousSystemIdentifier = "7000000000000000009",
            HighestPosition = new(new(3), new(300)),
            Acknowledged = new(new(2), new(200)),
            IsUnverified = true,
            HasNewerHistory = true,
            WasUnreadable = true,
            AbandonedDcs = 0xcdf818194e3a8c32,
            PreviousDcs = 0xcdf818194e3a8c32,
            PredatesRecovery = true,
            StandbyConfigVersion = new(12),
            HasLostStandbyConfig = true,
            AllowsTakeover = true,
            Upstream = new(new("b"), "postgres://10.0.0.2:5432/postgres"),
            RememberedTimeline = new(4),
            Dcs = new(ulong.MaxValue, new(17), new("1a,2b,3c", 6)),
            KnownMembers = [new(new("b"), "http://10.0.0.2:8008/patroni")],
            OwnSlots = [new("b"), new("reports", "app", "pgoutput")],
            Sync = new(new("a"), 1, ["b", "c"], default),
        };
        AssertFile("data.haagent-record", ".json", record, SaveRecord, ReadRecord);
    }

    /// <summary>The sample is from another boot, so the whole duration of the promise applies again.</summary>
    [Fact]
    public void KeepsFailsafePromise() =>
        AssertFile(
            "data.haagent-promise",
            ".txt",
            new FailsafePromise(new("b"), Instant.Zero, Instant.Zero + TimeSpan.FromSeconds(30)),
            SavePromise,
            () => new PromiseFile(Options, ClusterPrefix, TimeProvider.System).Read()
        );

    [Fact]
    public void KeepsCreationMarker()
    {
        var marker = _context.CreationMarker;
        AssertFile(
            "data.haagent-creating",
            ".txt",
            "/mnt/tablespace",
            directory => marker.Write("basebackup", directory),
            () => marker.Tablespaces.SingleOrDefault()
        );
        marker.RecordAcceptedConnections();
        AssertWritten("disk/data.haagent-creating.served.txt", ReadFile("data.haagent-creating"));
        Assert.All(ReadSamples("disk/data.haagent-creating.served.txt"), sample =>
        {
            File.WriteAllText(Path.Join(Parent, "data.haagent-creating"), sample);
            Assert.True(marker.ServerHasAcceptedConnections);
            Assert.Empty(marker.Tablespaces);
        });
    }

    [Fact]
    public void KeepsUpgradedPrograms() =>
        AssertFile(
            "data.haagent-programs",
            ".txt",
            "/opt/18/bin",
            directory => new UpgradedPrograms(Options).Set("/opt/15/bin", 18, directory),
            () => new UpgradedPrograms(Options).FindDirectory("/opt/15/bin")
        );

    [Fact]
    public void KeepsStartFallback() =>
        AssertFile(
            "data.haagent-fallback",
            ".txt",
            "128MB",
            value => new StartFallback(Options).Save([("shared_buffers", value)]),
            () => new StartFallback(Options).ReadArguments().SingleOrDefault()?.Split('=')[1]
        );

    [Fact]
    public void KeepsCopyOfDynamicConfiguration()
    {
        Directory.CreateDirectory(Options.DataDirectory);
        AssertFile(
            "data/patroni.dynamic.json",
            "",
            new JsonObject { ["ttl"] = 30 },
            config => Assert.Null(DynamicConfigurationCache.Write(Options.DataDirectory, config)),
            () => DynamicConfigurationCache.Read(Options.DataDirectory)
        );
    }

    [Fact]
    public void KeepsApproval()
    {
        var local = new LocalOperations(_context, []);
        var operation = new ClusterOperation(new(OperationKind.DiscardOld), DateTimeOffset.UnixEpoch, [], [])
        {
            State = OperationState.Running,
        };
        AssertFile("data.haagent-approved-runbook", ".txt", operation, local.Approve, () =>
            local.IsApproved(operation) ? operation : null
        );
    }

    [Fact]
    public void KeepsMarkerOfReplacedData()
    {
        const string Name = "disk/haagent.replaced.txt";
        const string SystemIdentifier = "7710413840860529352";
        var wal = Directory.CreateDirectory(Path.Join(Parent, "wal")).FullName;
        Directory.CreateDirectory(Path.Join(Options.DataDirectory, "global"));
        var link = Directory.CreateSymbolicLink(Path.Join(Options.DataDirectory, "pg_wal"), wal).FullName;

        KeptCopy.Create(_context, [new(link, wal, Prefix: "")], SystemIdentifier);

        var marker = Path.Join(Assert.Single(KeptCopy.FindAll(Options.DataDirectory)).Location, "haagent.replaced");
        AssertWritten(Name, ReadFile(Path.GetRelativePath(Parent, marker)));
        Assert.All(ReadSamples(Name), sample =>
        {
            File.WriteAllText(marker, sample);
            var copy = Assert.Single(KeptCopy.FindAll(Options.DataDirectory));
            Assert.Equal(SystemIdentifier, copy.ReplacementSystem);
            Assert.Equal([$"{SampleParent}/wal.replaced-20300102T030405.000Z"], copy.Linked);
        });
    }

    [Fact]
    public async Task KeepsListOfWorkDirectories()
    {
        const string Name = "disk/directories.txt";
        foreach (var sample in ReadSamples(Name))
        {
            var exchange = new DataExchange(_context, 7);
            await exchange.BeginAsync();
            string[] listed =
            [
                exchange.CreateDirectoryFor($"{Parent}/wal", "old"),
                exchange.CreateDirectoryFor($"{Parent}/tablespace", "new"),
            ];
            AssertWritten(Name, ReadFile("data.haagent-work/7/directories"));

            // The cleanup finds the other work directories only through this list.
            File.WriteAllText(
                Path.Join(exchange.Root, "directories"),
                sample.Replace(SampleParent, Parent, StringComparison.Ordinal)
            );
            await exchange.DeleteNewAsync();
            Assert.DoesNotContain(listed, Directory.Exists);
        }
    }

    /// <summary>A new process resumes the databases that its predecessor has left paused.</summary>
    [Fact]
    public void KeepsListOfPausedDatabases()
    {
        var file = Path.Join(Parent, "databases.ini");
        var pooler = new JsonObject { ["address"] = "127.0.0.1:6432", ["databases_file"] = file };
        var options = PgBouncerOptions.Read(new() { ["haagent"] = new JsonObject { ["pgbouncer"] = pooler } })!;
        var context = new PoolerContext(Dcs: null!, new(), TimeProvider.System, NullLogger.Instance)
        {
            OutageMark = new("demo"),
        };
        Assert.All(ReadSamples("disk/databases.ini.paused.txt"), sample =>
        {
            File.WriteAllText($"{file}.paused", sample);
            var pause = new OutagePause(
                context,
                options,
                context.CreateConsole(new("127.0.0.1", 6432), options),
                wake: () => { }
            );
            Assert.Equal(["app", "reports"], pause.DueDatabases);
        });
    }

    /// <summary>The presence of these files determines whether the agent keeps or deletes data.</summary>
    [Fact]
    public void KeepsNamesOfMarkers()
    {
        var exchange = new DataExchange(_context, 7);
        foreach (var directory in new[] { Options.DataDirectory, exchange.New })
        {
            Directory.CreateDirectory(Path.Join(directory, "global"));
            File.WriteAllText(Path.Join(directory, PgControlFile.RelativePath), "");
        }

        exchange.MarkReady(keepsOld: true);
        exchange.MoveOut();
        _context.RewindMarker.Write();

        AssertOffered(
            "disk/names.txt",
            Directory
                .EnumerateFiles(exchange.Root, "*", SearchOption.AllDirectories)
                .Concat([_context.RewindMarker.Location, EventJournalFile.GetDefaultLocation(Options, home: null)])
                .Select(file => Path.GetRelativePath(Parent, file))
        );
    }

    /// <summary>During an upgrade, the new agent shares this file with the lease guard of the old version.</summary>
    [Fact]
    public void KeepsLayoutOfDeadlineRecord()
    {
        using var record = DeadlineRecord.Open(Parent, "/nonexistent/data", new Guid(BootId));
        Assert.True(record.TryArm(deadline: 1, margin: 2, leaseId: 3));
        record.Agent = (6, 7);
        record.RegisterGuard(pid: 8);
        record.GuardLastCheckAt = 9;
        record.RecordMemberLease(10);

        var bytes = File.ReadAllBytes(record.Path);
        var fields =
            from word in bytes.Chunk(8).Index()
            where word.Item.Any(value => value != 0)
            select $"offset {word.Index * 8:000}: {Convert.ToHexString(word.Item)}";
        AssertOffered("disk/deadline.txt", fields.Append($"{Path.GetFileName(record.Path)} has {bytes.Length} bytes"));
    }

    /// <param name="file">The path relative to the parent of the data directory.</param>
    /// <param name="extension">Is appended to the name of the sample.</param>
    private void AssertFile<T>(string file, string extension, T value, Action<T> save, Func<T?> read)
    {
        AssertStored($"disk/{file}{extension}", value, Write, Read);

        string Write(T content)
        {
            File.Delete(Path.Join(Parent, file));
            save(content);
            return ReadFile(file);
        }

        T? Read(string text)
        {
            File.WriteAllText(Path.Join(Parent, file), text);
            return read();
        }
    }

    private string ReadFile(string file) =>
        File.ReadAllText(Path.Join(Parent, file))
            .Replace(ProcFs.ReadBootId(), BootId, StringComparison.Ordinal)
            .Replace(Parent, SampleParent, StringComparison.Ordinal);

    private NodeRecordFile OpenRecord() =>
        NodeRecordFile.OpenAsync(Options, ClusterPrefix, TimeProvider.System, NullLogger.Instance).Result;

    private NodeRecord? ReadRecord()
    {
        using var file = OpenRecord();
        return file.Read();
    }

    private void SaveRecord(NodeRecord record)
    {
        using var file = OpenRecord();
        file.SaveAsync(record, CancellationToken.None).Wait();
    }

    /// <summary>Saves the promise as if it had been given ten seconds after the boot.</summary>
    private void SavePromise(FailsafePromise promise)
    {
        var start = Instant.Zero + TimeSpan.FromSeconds(10);
        var shifted = promise with { GivenAt = start, Until = start + (promise.Until - promise.GivenAt) };
        var file = new PromiseFile(Options, ClusterPrefix, TimeProvider.System);
        Assert.True(file.SaveAsync(shifted, CancellationToken.None).Result);
    }
}
