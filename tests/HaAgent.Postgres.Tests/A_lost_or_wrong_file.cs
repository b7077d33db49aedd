using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Tests;

/// <summary>How the agent handles files that the operator has deleted or misconfigured.</summary>
public class A_lost_or_wrong_file
{
    [Fact]
    public async Task A_deleted_base_file_is_restored_from_its_copy()
    {
        await using var a = await TestServer.PrimaryAsync();
        var file = Path.Combine(a.Options.DataDirectory, "postgresql.base.conf");
        await File.AppendAllTextAsync(file, "deadlock_timeout = 7s\n", TestServer.Stop);
        await a.StopAsync();
        await a.StartAsync(asPrimary: true);
        await a.StopAsync();
        var before = await File.ReadAllTextAsync(file, TestServer.Stop);
        File.Delete(file);

        await a.StartAsync(asPrimary: true);

        Assert.Equal("7s", await a.AskAsync("SHOW deadlock_timeout"));
        Assert.Equal(before, await File.ReadAllTextAsync(file, TestServer.Stop));
        Assert.Contains($"{file} was missing", a.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_of_rules_that_is_not_there_gives_way_to_the_configured_rules()
    {
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["hba_file"] = "/nowhere/pg_hba.conf"
        );

        Assert.Equal(Path.Combine(a.Options.DataDirectory, "pg_hba.conf"), await a.AskAsync("SHOW hba_file"));
        Assert.Contains("/nowhere/pg_hba.conf does not exist", a.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_of_rules_that_is_not_there_is_named_when_no_others_are_configured()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.StopAsync();
        var configuration = a.Configuration.DeepClone().AsObject();
        configuration["postgresql"]!.AsObject().Remove("pg_hba");
        configuration["postgresql"]!["parameters"]!["hba_file"] = "/nowhere/pg_hba.conf";
        a.Server.Configure(PostgresOptions.Read(configuration, "demo", "a"), []);

        var result = await a.Server.StartAsync(
            new(AsPrimary: true, Follow: null),
            TestServer.In(30),
            TestServer.Soon,
            TestServer.Stop
        );

        Assert.Equal(StartOutcome.Failed, result.Outcome);
        Assert.Contains("/nowhere/pg_hba.conf", result.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_locale_that_the_system_lacks_is_named_and_nothing_is_removed()
    {
        await using var a = await TestServer.OpenAsync(change: configuration =>
            configuration["bootstrap"]!["initdb"] = new JsonArray(new JsonObject { ["locale"] = "xx_XX.UTF-8" })
        );
        var data = Directory.CreateDirectory(a.Options.DataDirectory).FullName;
        var inode = UnixFile.Identity(data);

        var result = await a.Server.InitializeAsync(TestServer.Stop);

        Assert.False(result.Done);
        Assert.Contains("xx_XX.UTF-8", result.Detail, StringComparison.Ordinal);
        Assert.Equal(inode, UnixFile.Identity(data));
        Assert.DoesNotContain("Removed", a.Log.ToString(), StringComparison.Ordinal);
    }
}
