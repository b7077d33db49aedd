using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// A <c>data_directory</c> line in a configuration file can make PostgreSQL start another server's data.
/// </summary>
public class The_server_that_is_meant
{
    [Fact]
    public async Task Is_not_created_while_the_configuration_leads_to_another_one()
    {
        var (folder, old) = await OldServerAsync();
        var conf = Conf(folder, $"port = 5432\ndata_directory = '{old}'  # Debian's\n");
        await using (var a = await OpenAsync(folder))
        {
            var result = await a.Server.InitializeAsync(TestServer.Stop);

            Assert.False(result.Done);
            AssertNamesTheLine(result.Detail, conf, old);
            Assert.False(Directory.Exists(a.Options.DataDirectory));
            Assert.Contains(
                (await PostgresPreflight.CheckAsync(a.Options, [], TestServer.Clock, TestServer.Stop)).Select(problem =>
                    problem.Message
                ),
                problem => problem.Contains($"{conf}, line 2, sets data_directory = '{old}'", StringComparison.Ordinal)
            );
        }

        AssertNeverStarted(old);
        Directory.Delete(folder, recursive: true);
    }

    [Theory]
    [InlineData("postgresql.conf")]
    [InlineData("postgresql.base.conf")]
    [InlineData("custom.conf")]
    public async Task Is_not_started_while_the_configuration_leads_to_another_one(string file)
    {
        var (folder, old) = await OldServerAsync();
        await using (var a = await OpenAsync(folder, file == "custom.conf" ? Path.Combine(folder, "conf", file) : null))
        {
            await CopyAsync(old, a.Options.DataDirectory);
            var conf = Conf(folder, $"include_if_exists 'nothing'\ndata_directory '{old}'\n", file);

            var result = await a.Server.StartAsync(
                new(AsPrimary: true, Follow: null),
                TestServer.In(30),
                TestServer.Soon,
                TestServer.Stop
            );

            Assert.Equal(StartOutcome.Failed, result.Outcome);
            AssertNamesTheLine(result.Detail, conf, old);
            AssertNeverStarted(old);

            await File.WriteAllTextAsync(conf, $"data_directory = '{a.Options.DataDirectory}/'\n", TestServer.Stop);
            await a.StartAsync(asPrimary: true);
            Assert.Equal(a.Options.DataDirectory, await a.AskAsync("SHOW data_directory"));
        }

        AssertNeverStarted(old);
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task Waits_for_no_restart_when_its_file_writes_its_place_in_another_way()
    {
        await using var a = await TestServer.PrimaryAsync();
        await a.StopAsync();
        await File.AppendAllTextAsync(
            Path.Combine(a.Options.DataDirectory, "postgresql.base.conf"),
            $"\ndata_directory = '{a.Options.DataDirectory}/'\n",
            TestServer.Stop
        );
        await a.StartAsync(asPrimary: true);

        await A_file_of_the_operator.ReloadAsync(a, section => section["parameters"]!["work_mem"] = "12MB");

        await Eventually.HoldsAsync(
            "the reload has taken effect",
            TestServer.Soon,
            async () => await a.AskAsync("SHOW work_mem") == "12MB",
            TestServer.Stop
        );
        Assert.Equal("", await a.AskAsync("SELECT string_agg(name, ' ') FROM pg_settings WHERE pending_restart"));
    }

    [Fact]
    public async Task Is_started_whatever_the_parameters_say_of_its_place()
    {
        var (folder, old) = await OldServerAsync();
        await using (var a = await TestServer.PrimaryAsync(folder: folder, change: configuration =>
            {
                var parameters = configuration["postgresql"]!["parameters"]!.AsObject();
                parameters["data_directory"] = old;
                parameters["config_file"] = "/etc/postgresql/postgresql.conf";
            }))
        {
            Assert.Equal(a.Options.DataDirectory, await a.AskAsync("SHOW data_directory"));
            Assert.Equal(
                Path.Combine(a.Options.DataDirectory, "postgresql.conf"),
                await a.AskAsync("SHOW config_file")
            );
            Assert.Contains("data_directory", a.Log.ToString(), StringComparison.Ordinal);
            Assert.Contains("config_file", a.Log.ToString(), StringComparison.Ordinal);
        }

        AssertNeverStarted(old);
        Directory.Delete(folder, recursive: true);
    }

    private static void AssertNamesTheLine(string said, string conf, string old) =>
        Assert.Contains($"{conf}, line 2, sets data_directory = '{old}'", said, StringComparison.Ordinal);

    private static void AssertNeverStarted(string old) =>
        Assert.False(File.Exists(Path.Combine(old, "postmaster.opts")), $"a server was started in {old}");

    /// <summary>Creates an unrelated data directory next to the one under test.</summary>
    private static async Task<(string Folder, string Old)> OldServerAsync()
    {
        var folder = TestServer.NewFolder();
        var old = Path.Combine(folder, "old");
        await CopyAsync(await TemplateCluster.DirectoryAsync(), old);
        File.Delete(Path.Combine(old, "postmaster.opts"));
        return (folder, old);
    }

    private static async Task CopyAsync(string from, string to)
    {
        var copied = await new ProcessRunner(TestServer.Clock).RunAsync(
            new("/bin/cp", ["-a", from, to]),
            TestServer.Soon,
            TestServer.Stop
        );
        Assert.True(copied.Succeeded, copied.Complaint);
    }

    private static string Conf(string folder, string text, string file = "postgresql.conf")
    {
        var path = Path.Combine(Directory.CreateDirectory(Path.Combine(folder, "conf")).FullName, file);
        File.WriteAllText(path, text);
        return path;
    }

    private static Task<TestServer> OpenAsync(string folder, string? customConf = null) =>
        TestServer.OpenAsync(folder: folder, change: configuration =>
        {
            var section = configuration["postgresql"]!.AsObject();
            section["config_dir"] = Path.Combine(folder, "conf");
            section["custom_conf"] = customConf;
        });
}
