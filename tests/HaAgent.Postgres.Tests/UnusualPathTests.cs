using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>Paths with spaces, quotes or text that looks like an option. No test here needs a server.</summary>
public sealed class UnusualPathTests : IDisposable
{
    private readonly TempFolder _folder = TempFolder.Create("path", withSpace: true);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("/opt/pg 15/postgres", "/srv/pg --env=prod")]
    [InlineData("/opt/pg --build=2/postgres", "/srv/data")]
    [InlineData("/opt/pg/postgres", "/srv/\"main\"")]
    public void ReadsOnlyLongOptions_WhenPostmasterOptsHasUnusualPaths(string program, string directory)
    {
        var content = $"{program} \"-D\" \"{directory}\" \"--data-directory={directory}\" \"--port=5432\"\n";

        Assert.Equal([("data_directory", directory), ("port", "5432")], SingleUserRecovery.ParseOptions(content));
    }

    [Theory]
    [InlineData("/srv/pg --single-node", true)]
    [InlineData("--single", false)]
    public async Task FindsPostmaster_UnlessAnArgumentSelectsSingleUserMode(string argument, bool isPostmaster)
    {
        // A shell stands in for the server. It blocks until its standard input is closed.
        var program = _folder.File("postgres");
        File.Copy("/bin/sh", program);
        using var process = Process.Start(
            new ProcessStartInfo(program, ["-c", "echo; read _", argument])
            {
                WorkingDirectory = _folder.Path,
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
        await using var input = process.StandardInput;
        await process.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken);

        var members = ProcScan.MembersOf([UnixFile.Canonical(_folder.Path)!]);

        Assert.Equal(process.Id, Assert.Single(members).Pid);
        Assert.Equal(isPostmaster, ProcScan.PostmasterOf(members) is not null);
    }

    [Fact]
    public void FindsMissingWalSegment_WhenDataDirectoryContainsQuotes()
    {
        const string Segment = "00000001000000000000000A";
        const string Error = $"pg_rewind: error: could not open file \"/srv/\"main\"/pg_wal/{Segment}\": No such file";

        Assert.Equal(Segment, WalRescue.MissingFile(Error));
    }

    [Theory]
    [InlineData("/run/a\"b")]
    [InlineData("/run/my \"main\" db")]
    public void KeepsQuotes_WhenInsideUnquotedSocketDirectory(string directory) =>
        Assert.Equal([directory, "/a,b", "/tmp"], SocketDirectories.Split($"{directory}, \"/a,b\" , /tmp"));

    [Fact]
    public void KeepsCopiedSocketDirectory_WhenItIsQuotedAndWritable()
    {
        var directory = _folder.Subfolder("a, \"b\"");
        var quoted = $"\"{directory.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
        var setting = new ConfSetting(SocketDirectories.Parameter, quoted, "postgresql.base.conf", 1);

        Assert.False(CopiedSettings.IsOfOneMachine(setting, _folder.Path));
    }

    [Fact]
    public void QuotesStartConf_WhenSuggestingShellCommand()
    {
        var configDirectory = TempFolder.CreateIn(_folder.Subfolder("15"), "main");
        var startConf = Path.Combine(configDirectory, "start.conf");
        File.WriteAllText(startConf, "auto\n");
        File.WriteAllText(Path.Combine(configDirectory, "postgresql.conf"), "");
        var section = new JsonObject
        {
            ["listen"] = "127.0.0.1:5432",
            ["data_dir"] = _folder.File("data"),
            ["config_dir"] = configDirectory,
        };

        var warning = DebianBoot.FindRisk(PostgresOptions.Read(new() { ["postgresql"] = section }, "demo", "a"));

        Assert.NotNull(warning);
        Assert.Equal([startConf], ShellWords.Split(warning.Split("sudo tee ")[1]));
    }
}
