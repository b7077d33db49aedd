using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Configuration.Settings;

public class SpecialCharacterTests
{
    private const string SpecialText = "it's a \"100%\" \\ $HOME; `id` – ünïcödé 数据";

    [Fact]
    [Slow]
    public async Task PreservesSpecialCharactersInPathsPasswordsAndParameters()
    {
        var directory = TestServer.CreateTempDirectory(" it's 100% \"ünï\"");
        try
        {
            await using var a = await TestServer.StartPrimaryAsync(
                "a b'c",
                Change,
                rootDirectory: directory,
                fresh: true
            );
            Assert.Equal(SpecialText, await a.QueryAsync("SELECT current_setting('my.text')"));
            Assert.Equal("line one\nline two\ttab", await a.QueryAsync("SELECT current_setting('my.lines')"));
            await using var b = await a.StartReplicaAsync("b%ü", Change);
            await Eventually.HoldsAsync(
                "the replica streams",
                TestServer.WaitTimeout,
                async () => (await b.ProbeAsync()).IsStreaming,
                TestServer.Cancellation
            );
            await a.StopAsync();
            await a.StartAsync(asPrimary: true);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        static void Change(JsonObject configuration)
        {
            var section = configuration["postgresql"]!;
            section["parameters"]!["my.text"] = SpecialText;
            section["parameters"]!["my.lines"] = "line one\nline two\ttab";
            var sockets = section["parameters"]!["unix_socket_directories"]!.GetValue<string>();
            section["parameters"]!["unix_socket_directories"] =
                $"\"{sockets.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
            foreach (var user in (string[])["superuser", "replication", "rewind"])
            {
                section["authentication"]![user]!["password"] = user + " " + SpecialText + ":\\:";
            }

            section["authentication"]!["replication"]!["username"] = "repl user's \"%\" ü";
        }
    }

    [Theory]
    [InlineData("password", "two\nlines")]
    [InlineData("username", "two\nlines")]
    [InlineData("password", "two\0parts")]
    public void RejectsControlCharactersWithoutShowingPassword(string key, string value)
    {
        var configuration = PostgresTestConfig.CreateMinimal();
        configuration["postgresql"]!["authentication"] = new JsonObject
        {
            ["replication"] = new JsonObject { [key] = value },
        };

        var error = Assert.Throws<ConfigurationException>(() => PostgresOptions.Read(configuration, "demo", "a"));

        Assert.Equal($"postgresql.authentication.replication.{key}", error.Setting);
        Assert.Equal(key != "password", error.Message.Contains(value[..3], StringComparison.Ordinal));
    }

    [Fact]
    public void RejectsLineBreakInPath()
    {
        var configuration = PostgresTestConfig.CreateMinimal();
        configuration["postgresql"]!["data_dir"] = "/data/a\nb";

        Assert.Equal(
            "postgresql.data_dir",
            Assert.Throws<ConfigurationException>(() => PostgresOptions.Read(configuration, "demo", "a")).Setting
        );
    }
}
