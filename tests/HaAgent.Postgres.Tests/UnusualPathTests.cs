using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Lifecycle;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

/// <summary>Tests paths that contain spaces, quotes or text that looks like an option. No server is needed.</summary>
public sealed class UnusualPathTests : IDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("path", withSpace: true);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("/opt/pg 15/postgres", "/srv/pg --env=prod")]
    [InlineData("/opt/pg --build=2/postgres", "/srv/data")]
    [InlineData("/opt/pg/postgres", "/srv/\"main\"")]
    public void ReadsOnlyLongOptions_WhenPostmasterOptsHasUnusualPaths(string executable, string directory)
    {
        var content = $"{executable} \"-D\" \"{directory}\" \"--data-directory={directory}\" \"--port=5432\"\n";

        Assert.Equal([("data_directory", directory), ("port", "5432")], SingleUserRecovery.ParseOptions(content));
    }

    [Theory]
    [InlineData("/srv/pg --single-node", true)]
    [InlineData("--single", false)]
    public async Task FindsPostmaster_UnlessAnArgumentSelectsSingleUserMode(string argument, bool isPostmaster)
    {
        // A shell stands in for the server. It blocks until its standard input is closed.
        var executable = _directory.GetFilePath("postgres");
        TestExecutable.Copy("/bin/sh", executable);
        using var process = Process.Start(
            new ProcessStartInfo(executable, ["-c", "echo; read _", argument])
            {
                WorkingDirectory = _directory.Path,
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
        await using var input = process.StandardInput;
        await process.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken);

        var processes = ProcScan.FindServerProcesses([UnixFileSystem.GetRealPath(_directory.Path)!]);

        Assert.Equal(process.Id, Assert.Single(processes).Pid);
        Assert.Equal(isPostmaster, ProcScan.FindPostmaster(processes) is not null);
    }

    [Fact]
    public void FindsMissingWalSegment_WhenDataDirectoryContainsQuotes()
    {
        const string Segment = "00000001000000000000000A";
        const string Error = $"pg_rewind: error: could not open file \"/srv/\"main\"/pg_wal/{Segment}\": No such file";

        Assert.Equal(Segment, ToolMessages.ParseMissingSegment(Error));
    }

    [Theory]
    [InlineData("/run/a\"b")]
    [InlineData("/run/my \"main\" db")]
    public void KeepsQuotes_WhenInsideUnquotedSocketDirectory(string directory) =>
        Assert.Equal([directory, "/a,b", "/tmp"], SocketDirectories.Split($"{directory}, \"/a,b\" , /tmp"));

    [Fact]
    public void KeepsCopiedSocketDirectory_WhenItIsQuotedAndWritable()
    {
        var directory = _directory.CreateSubdirectory("a, \"b\"");
        var quoted = $"\"{directory.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
        var setting = new ConfSetting(SocketDirectories.Parameter, quoted, "postgresql.base.conf", 1);

        Assert.False(CopiedSettings.IsHostSpecific(setting, _directory.Path));
    }

    [Fact]
    public void QuotesStartConf_WhenSuggestingShellCommand()
    {
        var configDirectory = TempDirectory.CreateIn(_directory.CreateSubdirectory("15"), "main");
        var startConf = Path.Combine(configDirectory, "start.conf");
        File.WriteAllText(startConf, "auto\n");
        File.WriteAllText(Path.Combine(configDirectory, "postgresql.conf"), "");
        var section = new JsonObject
        {
            ["listen"] = "127.0.0.1:5432",
            ["data_dir"] = _directory.GetFilePath("data"),
            ["config_dir"] = configDirectory,
        };

        var warning = DebianAutostart.GetWarning(PostgresOptions.Read(new() { ["postgresql"] = section }, "demo", "a"));

        Assert.NotNull(warning);
        Assert.Equal([startConf], ShellArguments.Split(warning.Split("sudo tee ")[1]));
    }
}
