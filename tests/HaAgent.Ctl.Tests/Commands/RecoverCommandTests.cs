using System.Text.Json.Nodes;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;
using HaAgent.Testing;

namespace HaAgent.Ctl.Tests.Commands;

/// <summary>Tests how <c>recover</c> finds and reads the node record. LostQuorumTests runs whole recoveries.</summary>
public sealed class RecoverCommandTests : IDisposable
{
    private const string Position = "has the WAL at least up to 0/300 on timeline 3";

    private static readonly NodeRecord Record = new()
    {
        HighestPosition = new(new(3), new(0x300)),
        Dcs = new(0xabc, new(17)),
    };

    private readonly TempDirectory _directory = TempDirectory.Create("recover");

    public RecoverCommandTests()
    {
        Directory.CreateDirectory(Path.Join(Data, "global"));
        File.WriteAllText(Path.Join(Data, "global/pg_control"), "");
    }

    private string Data => _directory.GetFilePath("data");

    private string RecordFile => SidecarPaths.NextTo(Data, "record");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("next to the data")]
    [InlineData("run directory")]
    [InlineData("attribute")]
    public async Task FindsRecord_WhereverTheAgentKeepsIt(string place)
    {
        var json = NodeRecordFormat.Write(Record, "/service/batman/");
        if (place == "attribute")
        {
            DirectoryAttribute.Write(Data, "record", json);
            Assert.SkipWhen(DirectoryAttribute.Read(Data, "record") is null, "There are no extended attributes.");
        }
        else
        {
            File.WriteAllText(
                place == "run directory" ? SidecarPaths.InRunDirectory(_directory.Path, Data, "record") : RecordFile,
                json
            );
        }

        var result = await RecoverAsync();

        Assert.Contains(Position, result.Out, Ordinal);
        Assert.Contains("--old-etcd abc", result.Out, Ordinal);
    }

    [Theory]
    [InlineData("/service/other/", "", "belongs to the cluster /service/other/")]
    [InlineData("/service/batman/", "\"unverified\":false,", "is damaged")]
    public async Task UsesNoValue_OfForeignOrDamagedRecord(string cluster, string lost, string warning)
    {
        File.WriteAllText(RecordFile, string.Concat(NodeRecordFormat.Write(Record, cluster).Split(lost)));

        var result = await RecoverAsync();

        Assert.Contains(warning, result.Out, Ordinal);
        Assert.DoesNotContain(Position, result.Out, Ordinal);
        Assert.DoesNotContain("--old-etcd abc", result.Out, Ordinal);
    }

    [Fact]
    public async Task Refuses_WhenRecordIsTooNew()
    {
        File.WriteAllText(RecordFile, """{"version":2}""");

        var result = await RecoverAsync();

        Assert.Equal(1, result.ExitCode);
        Assert.Contains($"{RecordFile} has format version 2", result.Error, Ordinal);
    }

    private Task<CtlRunResult> RecoverAsync()
    {
        var configuration = new JsonObject
        {
            ["scope"] = "batman",
            ["name"] = "n0",
            ["restapi"] = new JsonObject { ["listen"] = "127.0.0.1:1" },
            ["etcd3"] = new JsonObject { ["hosts"] = "127.0.0.1:1" },
            ["postgresql"] = new JsonObject { ["data_dir"] = Data + "/" },
            ["haagent"] = new JsonObject { ["run_dir"] = _directory.Path },
        };
        return new InProcessCtl { Configuration = configuration.ToJsonString() }.RunAsync(
            "recover",
            "--lost",
            "127.0.0.1:1"
        );
    }
}
