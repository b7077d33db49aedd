using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.Ctl.Tests;

/// <summary>
/// Starts <c>haagentctl</c> as a process and checks which assemblies it loads. Frequent commands such as <c>list</c>
/// must not pay for loading the PostgreSQL driver.
/// </summary>
public sealed class AssemblyLoadingTests : IAsyncLifetime
{
    private static readonly TimeSpan OutputTimeout = TimeSpan.FromSeconds(60);

    private readonly TempDirectory _directory = TempDirectory.Create("ctl");
    private EtcdServers _etcd = null!; // set by InitializeAsync

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync();
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", "/service/batman/leader", "n0");
        await EtcdCtl.RunAsync(
            _etcd.Hosts,
            "put",
            "/service/batman/members/n0",
            """{"conn_url":"postgres://127.0.0.1:1/postgres","api_url":"http://127.0.0.1:1/patroni","state":"running","role":"primary"}"""
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _etcd.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task ListLoadsNeitherNpgsqlNorAspNetCore()
    {
        var loaded = await GetMappedFilesAsync("Cluster: batman", "list", "batman", "-w", "3600");
        Assert.Contains("HaAgent.Dcs.dll", loaded, Ordinal); // proves that assemblies appear in the maps
        Assert.DoesNotContain("Npgsql", loaded, Ordinal);
        Assert.DoesNotContain("AspNetCore", loaded, Ordinal);
    }

    [Fact]
    public async Task QueryLoadsNpgsql() =>
        Assert.Contains(
            "Npgsql.dll",
            await GetMappedFilesAsync("ERROR, SQLSTATE", "query", "batman", "-c", "select 1", "-w", "3600"),
            Ordinal
        );

    /// <summary>
    /// Starts <c>haagentctl</c>, waits for the given output and returns the contents of <c>/proc/PID/maps</c>.
    /// </summary>
    private async Task<string> GetMappedFilesAsync(string expectedOutput, params string[] arguments)
    {
        var log = _directory.GetFilePath(arguments[0]);
        await using var process = ChildProcess.Start(
            new(Path.Combine(AppContext.BaseDirectory, "haagentctl"), ["-d", $"etcd3://{_etcd.Hosts}", .. arguments])
            {
                LogFile = log,
                Unprivileged = false,
            }
        );
        await Eventually.HoldsAsync($"haagentctl has printed '{expectedOutput}'", OutputTimeout, () =>
            process.HasExited
                ? throw new InvalidOperationException($"haagentctl has exited: {process.ReadOutputTail()}")
                : File.Exists(log) && File.ReadAllText(log).Contains(expectedOutput, Ordinal)
        );
        return await File.ReadAllTextAsync($"/proc/{process.Pid}/maps", TestContext.Current.CancellationToken);
    }
}
