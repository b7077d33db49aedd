using System.Text.Json.Nodes;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>Another user has put a link or a FIFO where the agent writes a file.</summary>
public sealed class PlantedFileTests : IDisposable
{
    private const string Precious = "precious";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TempFolder _folder = TempFolder.Create("planted");

    public PlantedFileTests() => File.WriteAllText(Victim, Precious);

    public static TheoryData<string> Kinds => ["symlink", "dangling symlink", "hard link", "fifo"];

    private string Victim => _folder.File("victim");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task ReplacesThePassFile_AndKeepsTheTarget(string kind)
    {
        var path = await PlantAsync(kind, "pgpass");
        var user = UserCredentials.Read(new JsonObject { ["username"] = "u", ["password"] = "secret" }, "user");
        await RunAsync(() => PassFile.Write(path, new UpstreamAddress("h", 1, null), user));
        AssertReplaced(path, "h:1:*:u:secret\n");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task ReplacesTheServiceFile_AndKeepsTheTarget(string kind)
    {
        var path = await PlantAsync(kind, "pgpass.service");
        await RunAsync(() => ConnInfo.ForTool(new() { ["sslpassword"] = "secret" }, _folder.File("pgpass")));
        AssertReplaced(path, "[haagent]\nsslpassword=secret\n");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task ReplacesThePostmasterLog_AndKeepsTheTarget(string kind)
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
        var path = _folder.File(name);
        string[] command = kind switch
        {
            "symlink" => ["ln", "-s", Victim, path],
            "dangling symlink" => ["ln", "-s", _folder.File("absent"), path],
            "hard link" => ["ln", Victim, path],
            _ => ["mkfifo", path],
        };
        (await Testing.Processes.Command.RunAsync(command[0], command[1..], Timeout)).OrThrow();
        return path;
    }

    private void AssertReplaced(string path, string content)
    {
        Assert.Equal(Precious, File.ReadAllText(Victim));
        Assert.False(File.Exists(_folder.File("absent")));
        Assert.Null(new FileInfo(path).LinkTarget);
        Assert.Equal((content, OwnerOnly), (File.ReadAllText(path), File.GetUnixFileMode(path)));
    }
}
