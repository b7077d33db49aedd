using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Configuration.Files;

/// <summary>Tests how the agent handles files that the operator has deleted or misconfigured.</summary>
public class MissingConfigFileTests
{
    [Fact]
    public async Task RestoresDeletedBaseFileFromBackup()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var file = Path.Combine(a.Options.DataDirectory, "postgresql.base.conf");
        await File.AppendAllTextAsync(file, "deadlock_timeout = 7s\n", TestServer.Cancellation);
        await a.StopAsync();
        await a.StartAsync(asPrimary: true);
        await a.StopAsync();
        var before = await File.ReadAllTextAsync(file, TestServer.Cancellation);
        File.Delete(file);

        await a.StartAsync(asPrimary: true);

        Assert.Equal("7s", await a.QueryAsync("SHOW deadlock_timeout"));
        Assert.Equal(before, await File.ReadAllTextAsync(file, TestServer.Cancellation));
        Assert.Contains($"{file} was missing", a.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task UsesConfiguredRules_WhenHbaFileIsMissing()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["hba_file"] = "/nowhere/pg_hba.conf"
        );

        Assert.Equal(Path.Combine(a.Options.DataDirectory, "pg_hba.conf"), await a.QueryAsync("SHOW hba_file"));
        Assert.Contains("/nowhere/pg_hba.conf does not exist", a.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeepsTheOperatorsHbaFile_WhenAStartFails()
    {
        const string Rule = "host all intruder all reject";
        await using var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        var configuration = a.Configuration.DeepClone().AsObject();
        configuration["postgresql"]!.AsObject().Remove("pg_hba");
        configuration["postgresql"]!["parameters"]!["shared_preload_libraries"] = "missing";
        a.Server.Configure(PostgresOptions.Read(configuration, "demo", "a"), []);
        var file = Path.Join(a.Options.DataDirectory, "pg_hba.conf");
        await File.AppendAllLinesAsync(file, [Rule], TestServer.Cancellation);

        var result = await a.Server.StartAsync(
            new(AsPrimary: true, Follow: null),
            TestServer.DeadlineIn(30),
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );

        Assert.Equal(StartOutcome.Failed, result.Outcome);
        Assert.Contains(Rule, File.ReadLines(file));
    }

    [Fact]
    public async Task WritesAFileInPlace_WhenItsDirectoryIsReadOnly()
    {
        using var directory = TempDirectory.Create("conf");
        var file = directory.GetFilePath("postgresql.conf");
        var parent = Path.GetDirectoryName(file)!;
        await File.WriteAllTextAsync(file, "work_mem = 100MB", TestServer.Cancellation);
        var mode = File.GetUnixFileMode(parent);
        File.SetUnixFileMode(parent, UnixFileMode.UserRead | UnixFileMode.UserExecute);

        AtomicFile.WriteConfiguration(file, "work_mem = 7MB", "/data");

        File.SetUnixFileMode(parent, mode);
        Assert.Equal(["work_mem = 7MB"], File.ReadLines(file));
    }

    [Fact]
    public async Task ReportsMissingHbaFile_WhenNoRulesAreConfigured()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        var configuration = a.Configuration.DeepClone().AsObject();
        configuration["postgresql"]!.AsObject().Remove("pg_hba");
        configuration["postgresql"]!["parameters"]!["hba_file"] = "/nowhere/pg_hba.conf";
        a.Server.Configure(PostgresOptions.Read(configuration, "demo", "a"), []);

        var result = await a.Server.StartAsync(
            new(AsPrimary: true, Follow: null),
            TestServer.DeadlineIn(30),
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );

        Assert.Equal(StartOutcome.Failed, result.Outcome);
        Assert.Contains("/nowhere/pg_hba.conf", result.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ReportsUnknownLocaleAndRemovesNothing()
    {
        await using var a = await TestServer.OpenAsync(change: configuration =>
            configuration["bootstrap"]!["initdb"] = new JsonArray(new JsonObject { ["locale"] = "xx_XX.UTF-8" })
        );
        var data = Directory.CreateDirectory(a.Options.DataDirectory).FullName;
        var inode = UnixFileSystem.GetIdentity(data);

        var result = await a.Server.InitializeAsync(TestServer.Cancellation);

        Assert.False(result.Succeeded);
        Assert.Contains("xx_XX.UTF-8", result.Detail, StringComparison.Ordinal);
        Assert.Equal(inode, UnixFileSystem.GetIdentity(data));
        Assert.DoesNotContain("Removed", a.Log.ToString(), StringComparison.Ordinal);
    }
}
