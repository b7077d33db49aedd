using System.Text.Json.Nodes;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Persistence;

/// <summary>
/// Another user has placed a link or a FIFO at a path that the agent writes to. The agent must replace the entry
/// instead of writing through it.
/// </summary>
public sealed class PlantedFileTests : IDisposable
{
    private const string VictimContent = "precious";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TempDirectory _directory = TempDirectory.Create("planted");

    public PlantedFileTests() => File.WriteAllText(Victim, VictimContent);

    public static TheoryData<string> Kinds => ["symlink", "dangling symlink", "hard link", "fifo"];

    private string Victim => _directory.GetFilePath("victim");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task ReplacesPassFileWithoutWritingToTarget(string kind)
    {
        var path = await PlantAsync(kind, "pgpass");
        var user = UserCredentials.Read(new JsonObject { ["username"] = "u", ["password"] = "secret" }, "user");
        await RunAsync(() => PassFile.Write(path, new UpstreamAddress("h", 1, null), user));
        AssertReplaced(path, "h:1:*:u:secret\n");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task ReplacesServiceFileWithoutWritingToTarget(string kind)
    {
        var path = await PlantAsync(kind, "pgpass.service");
        await RunAsync(() =>
            ConnInfo.PrepareForTool(new() { ["sslpassword"] = "secret" }, _directory.GetFilePath("pgpass"))
        );
        AssertReplaced(path, "[haagent]\nsslpassword=secret\n");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task ReplacesPostmasterLogWithoutWritingToTarget(string kind)
    {
        var path = await PlantAsync(kind, "postmaster.log");
        await RunAsync(() =>
        {
            _ = LogTail.Begin(path);
            File.AppendAllText(path, "started");
        });
        AssertReplaced(path, "started");
    }

    /// <summary>Runs the write on another thread, because opening a FIFO blocks.</summary>
    private static Task RunAsync(Action write) =>
        Task.Run(write).WaitAsync(Timeout, TestContext.Current.CancellationToken);

    private async Task<string> PlantAsync(string kind, string name)
    {
        var path = _directory.GetFilePath(name);
        string[] command = kind switch
        {
            "symlink" => ["ln", "-s", Victim, path],
            "dangling symlink" => ["ln", "-s", _directory.GetFilePath("absent"), path],
            "hard link" => ["ln", Victim, path],
            _ => ["mkfifo", path],
        };
        (await CommandRunner.RunAsync(command[0], command[1..], Timeout)).EnsureSuccess();
        return path;
    }

    private void AssertReplaced(string path, string content)
    {
        Assert.Equal(VictimContent, File.ReadAllText(Victim));
        Assert.False(File.Exists(_directory.GetFilePath("absent")));
        Assert.Null(new FileInfo(path).LinkTarget);
        Assert.Equal((content, OwnerOnly), (File.ReadAllText(path), File.GetUnixFileMode(path)));
    }
}
