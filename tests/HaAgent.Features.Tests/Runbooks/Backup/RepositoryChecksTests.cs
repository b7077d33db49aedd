using HaAgent.Configuration.Local;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Runbooks;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Settings;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Registration;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Agents;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.Features.Tests.Runbooks.Backup;

/// <summary>Runs all checks of the repository on a leader whose only backup is too large to restore.</summary>
[Extended]
public sealed class RepositoryChecksTests : IAsyncLifetime
{
    private readonly TempDirectory _directory = TempDirectory.Create("listing");
    private TestServer _server = null!;
    private ServiceProvider _services = null!;
    private CheckRunner _checks = null!;

    private int ListingCount => File.ReadAllLines(_directory.GetFilePath("calls")).Length;

    public async ValueTask InitializeAsync()
    {
        _server = await TestServer.StartPrimaryAsync();
        var options = LoadOptions();
        var services = new ServiceCollection()
            .AddSingleton(TimeProvider.System)
            .AddSingleton<ServerClient>(_server.Server.Storage)
            .AddSingleton(new SettingsSource(options, _server.Log));
        new OperationFeature().AddServices(services);
        _services = services.BuildServiceProvider();

        var status = NodeStatusBuilder
            .Primary(TimeProvider.System)
            .WithCluster(cluster => cluster with { Members = [new() { Name = NodeStatusBuilder.Self }] });
        var statuses = new StatusCache();
        statuses.Publish(status with { LastCluster = status.Cluster });
        _checks = new(_services.GetServices<NodeCheck>(), options, statuses, () => null, TimeProvider.System);
        SetListCommand("");
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        await _server.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task ListsOnceForAllChecks_AndAgainForEachRequest()
    {
        Assert.Contains("restore_no_room", await RunChecksAsync());
        Assert.Equal(1, ListingCount);

        SetListCommand("echo '[]'; exit");

        Assert.DoesNotContain("restore_no_room", await RunChecksAsync());
        Assert.Equal(2, ListingCount);
    }

    [Fact]
    public async Task KeepsFindings_WhileTheListingFails()
    {
        var before = await RunChecksAsync();
        SetListCommand("exit 1");

        Assert.Equal(before.Append("repository_unreadable").Order(), await RunChecksAsync());

        SetListCommand("");
        Assert.Equal(before, await RunChecksAsync());
    }

    [Fact]
    public async Task KeepsFindingsAndUsesTheResultLater_WhenTheListingIsSlow()
    {
        var before = await RunChecksAsync();
        var release = _directory.GetFilePath("release");
        SetListCommand($"until [ -e '{release}' ]; do sleep 0.1; done");

        var during = await RunChecksAsync();
        await File.WriteAllTextAsync(release, "", TestServer.Cancellation);

        Assert.Equal(before.Append("not_checked").Order(), during);
        await Eventually.HoldsAsync(
            "the checks have a result",
            TestServer.WaitTimeout,
            async () => (await RunChecksAsync()).SequenceEqual(before),
            TestServer.Cancellation
        );
        Assert.Equal(2, ListingCount);
    }

    private async Task<string[]> RunChecksAsync() =>
        [.. (await _checks.RunAllAsync()).Select(finding => finding.Id).Distinct().Order()];

    private void SetListCommand(string firstStep) =>
        File.WriteAllText(
            _directory.GetFilePath("list.sh"),
            $$"""
            echo >> '{{_directory.GetFilePath("calls")}}'
            {{firstStep}}
            echo '[{"label": "large", "finished_at": "2020-01-01T00:00:00Z", "bytes": {{1L << 60}}}]'
            """
        );

    private AgentOptions LoadOptions()
    {
        var file = _directory.GetFilePath("haagent.yml");
        File.WriteAllText(
            file,
            $$"""
            name: n1
            scope: demo
            restapi: {listen: '127.0.0.1:8008'}
            etcd3: {host: '127.0.0.1:1'}
            postgresql: {data_dir: '{{_directory.Path}}', listen: '127.0.0.1:5432'}
            haagent:
              backup: {list_command: 'sh {{_directory.GetFilePath("list.sh")}}'}
            """
        );
        var environment = new Dictionary<string, string> { ["HAAGENT_RUN_DIR"] = _directory.Path };
        return AgentOptions.Load(LocalConfiguration.Load(file, environment, AgentSchema.Local), environment);
    }
}
