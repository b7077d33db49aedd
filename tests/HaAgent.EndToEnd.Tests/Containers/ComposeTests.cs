using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Containers;

/// <summary>Tests the image and the compose file in <c>packaging/container</c>.</summary>
public sealed class ComposeTests : IAsyncLifetime
{
    private const int WritePort = 5000;
    private const int ReadPort = 5001;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private ComposeProject? _project;

    private ComposeProject Project => _project ?? throw new InvalidOperationException("The project was not created.");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _project?.DisposeAsync() ?? ValueTask.CompletedTask;

    [Fact]
    public async Task ServesThroughHaProxy_WhenContainersAreStoppedFrozenAndKilled()
    {
        _project = await ComposeProject.CreateAsync();
        await Project.BuildAsync();
        await Project.StartAsync();

        var first = await WaitForHealthyClusterAsync();
        await AssertEtcdNeedsCertificateAsync();
        await ExecuteAsync(first, "haagentctl edit-config --force -s ttl=20 -s loop_wait=2 -s retry_timeout=8");
        await WaitForQueryAsync(WritePort, "CREATE TABLE IF NOT EXISTS t AS SELECT 42 AS id; TABLE t", "42");
        await WaitForQueryAsync(ReadPort, "SELECT pg_is_in_recovery() FROM t", "t");
        await WaitForLogAsync(first, "LOG:  database system is ready to accept connections");
        await Project.PodmanAsync("kill", "--signal", "HUP", first);
        await WaitForLogAsync(first, "No local configuration items changed.");

        await AssertStopsInOrderAsync(first);
        await Project.PodmanAsync("start", first);
        var second = await WaitForHealthyClusterAsync();
        Assert.NotEqual(first, second);

        await AssertGuardFencesFrozenAgentAsync(second);

        // The container ends with its agent, and the restart policy starts it again.
        await SignalAgentAsync(second, "KILL");
        Assert.NotEqual(second, await WaitForHealthyClusterAsync());
        await WaitForQueryAsync(WritePort, "INSERT INTO t VALUES (43); SELECT min(id) FROM t", "42");
    }

    private async Task AssertEtcdNeedsCertificateAsync()
    {
        const string Format = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
        var address = await Project.PodmanAsync("inspect", "-f", Format, ComposeProject.GetContainerName("etcd1"));
        foreach (var url in (string[])[$"https://{address}:2379/version", $"https://{address}:2380/version"])
        {
            var admitted = await Project.CurlAsync(url, "-E", "secrets/etcd/tls.crt", "--key", "secrets/etcd/tls.key");
            Assert.Contains("etcdserver", admitted, StringComparison.Ordinal);
            Assert.DoesNotContain("etcdserver", await Project.CurlAsync(url), StringComparison.Ordinal);
        }
    }

    private async Task AssertStopsInOrderAsync(string leader)
    {
        await Project.PodmanAsync("stop", "--time", "120", leader);

        Assert.Equal("0", await Project.PodmanAsync("inspect", "--format", "{{.State.ExitCode}}", leader));
        var log = await Project.PodmanAsync("logs", leader);
        Assert.Contains("LOG:  database system is shut down", log, StringComparison.Ordinal);
        Assert.Contains("Leader key released", log, StringComparison.Ordinal);
    }

    private async Task AssertGuardFencesFrozenAgentAsync(string leader)
    {
        var postmaster = await ExecuteAsync(leader, "head -n 1 /var/lib/postgresql/data/postmaster.pid");

        await SignalAgentAsync(leader, "STOP");

        await WaitForLogAsync(leader, "lease guard: the lease was not renewed in time");

        // The entry in /proc remains for as long as the process is a zombie.
        await Eventually.HoldsAsync("the postmaster is reaped", Timeout, async () =>
            await ExecuteAsync(leader, $"test -e /proc/{postmaster} || echo gone") == "gone"
        );
        await WaitForQueryAsync(WritePort, "SELECT pg_is_in_recovery()", "f");
    }

    /// <summary>Waits for a leader and two replicas, one of them synchronous. Returns the leader's container.</summary>
    private Task<string> WaitForHealthyClusterAsync() =>
        Eventually.FindAsync("two replicas stream from the leader", Timeout, async () =>
        {
            await WaitForQueryAsync(WritePort, "SELECT count(*) FROM pg_replication_slots WHERE active", "2");
            var list = await ExecuteAsync(ComposeProject.GetContainerName("node1"), "haagentctl list -f json");
            var members = JsonNode.Parse(list)!.AsArray();
            return
                members.Count(member => (string?)member!["State"] == "streaming") == 2
                && members.Any(member => (string?)member!["Role"] == "Sync Standby")
                && members.SingleOrDefault(member => (string?)member!["Role"] == "Leader") is { } leader
                ? ComposeProject.GetContainerName((string)leader["Member"]!)
                : null;
        });

    private async Task SignalAgentAsync(string container, string signal)
    {
        // The signal is sent from outside, because a command in the container would be killed with the container.
        var processes = await Project.PodmanAsync("top", container, "hpid", "comm");
        var agent = processes
            .Split('\n')
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Single(fields => fields[1] == "haagent");
        await BuiltPackages.RunScriptAsync("kill -s \"$1\" \"$2\"", signal, agent[0]);
    }

    private Task<string> ExecuteAsync(string container, string command) =>
        Project.PodmanAsync("exec", container, "sh", "-c", command);

    private Task<TimeSpan> WaitForQueryAsync(int port, string sql, string expected) =>
        Eventually.HoldsAsync($"\"{sql}\" returns {expected} on port {port}", Timeout, async () =>
            await Project.QueryAsync(port, sql) == expected
        );

    private Task<TimeSpan> WaitForLogAsync(string container, string text) =>
        Eventually.HoldsAsync($"{container} logs \"{text}\"", Timeout, async () =>
            (await Project.PodmanAsync("logs", container)).Contains(text, StringComparison.Ordinal)
        );
}
