using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Tests.Setup;

public sealed class SampleConfigurationTests : IDisposable
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(60);

    private readonly TempDirectory _directory = TempDirectory.Create("sample");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task PrintsSectionsInConventionalOrder()
    {
        var run = await RunAsync("--generate-sample-config");

        Assert.Equal((0, ""), (run.ExitCode, run.Err));
        Assert.False(run.Out.EndsWith('\n'));
        var root = Yaml11.Parse(run.Out, "sample")!.AsObject();
        Assert.Equal(
            ["scope", "name", "log", "restapi", "etcd3", "bootstrap", "postgresql", "tags"],
            root.Select(section => section.Key)
        );
        Assert.Equal(
            ["loop_wait", "retry_timeout", "ttl", "synchronous_mode", "postgresql"],
            root["bootstrap"]!["dcs"]!.AsObject().Select(setting => setting.Key)
        );
        Assert.Contains("\n    synchronous_mode: true\n", run.Out, StringComparison.Ordinal);
        Assert.Contains("\n\nrestapi:\n", run.Out, StringComparison.Ordinal);
        Assert.Equal(
            ("#FIXME", "replicator", "rewind_user"),
            (
                (string?)root["scope"],
                (string?)root["postgresql"]!["authentication"]!["replication"]!["username"],
                (string?)root["postgresql"]!["authentication"]!["rewind"]!["username"]
            )
        );
    }

    [Fact]
    public async Task UsesEnvironment_AndRestrictsFileMode()
    {
        var file = Path.Combine(_directory.Path, "new folder", "haagent.yml");
        const string Password = "it's 100% \\ \"secret\"";
        var run = await RunWithEnvironmentAsync(
            new()
            {
                ["PATRONI_SCOPE"] = "demo",
                ["PATRONI_SUPERUSER_PASSWORD"] = Password,
                ["PATRONI_ETCD3_HOSTS"] = "10.0.0.1:2379",
            },
            "--generate-sample-config",
            file
        );

        Assert.Equal((0, ""), (run.ExitCode, run.Out));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        var root = Yaml11
            .Parse(await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken), "sample")!
            .AsObject();
        Assert.Equal(
            ("demo", Password),
            ((string?)root["scope"], (string?)root["postgresql"]!["authentication"]!["superuser"]!["password"])
        );
        Assert.Equal("10.0.0.1:2379", (string?)root["etcd3"]!["hosts"]![0]);
        Assert.DoesNotContain("secret", run.Err, StringComparison.Ordinal);
        // This password is still a placeholder.
        Assert.Contains("postgresql.authentication.replication.password", run.Err, StringComparison.Ordinal);
        Assert.Contains($"haagent --validate-config {ShellText.Quote(file)}", run.Err, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DoesNotOverwriteExistingFile()
    {
        var file = Path.Combine(_directory.Path, "haagent.yml");
        await File.WriteAllTextAsync(file, "scope: precious\n", TestContext.Current.CancellationToken);

        var run = await RunAsync("--generate-sample-config", file);

        Assert.Equal(1, run.ExitCode);
        Assert.StartsWith($"{file} already exists", run.Err, StringComparison.Ordinal);
        Assert.Equal("scope: precious\n", await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task FailsValidationOnlyForPlaceholders()
    {
        var sample = Yaml11.Parse((await RunAsync("--generate-sample-config")).Out, "sample")!.AsObject();
        sample["restapi"] = new JsonObject
        {
            ["listen"] = $"127.0.0.1:{Ports.Lease()}",
            ["connect_address"] = "192.0.2.1:8008",
        };
        sample["postgresql"]!["listen"] = $"127.0.0.1:{Ports.Lease()}";
        sample["postgresql"]!["connect_address"] = "192.0.2.1:5432";
        sample["postgresql"]!["bin_dir"] = Testing.Postgres.PostgresInstallation.BinDirectory;
        var file = Path.Combine(_directory.Path, "sample.yml");
        await File.WriteAllTextAsync(file, sample.ToJsonString(), TestContext.Current.CancellationToken);

        var run = await RunAsync("--validate-config", file);

        Assert.Equal(1, run.ExitCode);
        Assert.All(run.Err.TrimEnd().Split('\n'), line =>
            Assert.Contains("= '#FIXME': is a placeholder", line, StringComparison.Ordinal)
        );
        Assert.Equal(
            [
                "etcd3.hosts",
                "postgresql.authentication.replication.password",
                "postgresql.authentication.rewind.password",
                "postgresql.authentication.superuser.password",
                "postgresql.data_dir",
                "scope",
            ],
            run.Err.TrimEnd().Split('\n').Select(line => line.Split(' ')[0]).Order(StringComparer.Ordinal)
        );
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("postgresql: {data_dir: /nonexistent}", false)]
    public async Task SuggestsFollowLeader_OnlyForFileWithoutPostgres(string section, bool hasHint)
    {
        var file = Path.Combine(_directory.Path, "pgbouncer.yml");
        await File.WriteAllTextAsync(
            file,
            "scope: demo\nhaagent: {pgbouncer: {address: '127.0.0.1:1', databases_file: /nonexistent}}\n" + section,
            TestContext.Current.CancellationToken
        );

        var run = await RunAsync("--validate-config", file);

        Assert.Equal((1, hasHint), (run.ExitCode, run.Err.Contains("--follow-leader", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("--generate-config", "--generate-sample-config")]
    [InlineData("--validate-config", "--generate-config")]
    [InlineData("--generate-config", "--dsn")]
    public async Task RejectsConflictingOrIncompleteArguments(params string[] arguments) =>
        Assert.Equal(2, (await RunAsync(arguments)).ExitCode);

    private static Task<CommandResult> RunAsync(params string[] arguments) => RunWithEnvironmentAsync([], arguments);

    private static Task<CommandResult> RunWithEnvironmentAsync(
        Dictionary<string, string?> environment,
        params string[] arguments
    ) => CommandRunner.RunAsync(AgentBinaries.ManagedAgent, arguments, CommandTimeout, environment: environment);
}
