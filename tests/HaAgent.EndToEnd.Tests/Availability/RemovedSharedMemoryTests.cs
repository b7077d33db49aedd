using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Availability;

/// <summary>Removes a server's files in <c>/dev/shm</c>, as systemd-logind does with <c>RemoveIPC</c>.</summary>
public class RemovedSharedMemoryTests : WriteGapTestBase
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task ResumesWrites_WhenPrimaryFailsEveryLogin(int nodes)
    {
        var leader = await StartAsync(new() { Nodes = nodes });
        await using var writer = await StartWriterAsync();

        await RemoveSharedMemoryAsync(leader);

        await WaitUntilWritesResumeAsync();
        await AssertLeaderHasAllRowsAsync(writer);
    }

    [Fact]
    public async Task RestartsStandby_WhenNoClientTriesToLogIn()
    {
        var standby = GetOtherNode(await StartAsync(new() { Nodes = 2, UseWitness = false }));

        await RemoveSharedMemoryAsync(standby);

        await Eventually.HoldsAsync("the health check fails", LongTimeout, async () =>
            await standby.Rest.CheckHealthAsync("/replica") == 503
        );
        await WaitUntilAcceptingConnectionsAsync(standby);
    }

    private static async Task RemoveSharedMemoryAsync(TestNode node)
    {
        Assert.SkipWhen(
            await node.QueryAsync("SELECT current_setting('server_version_num')::int < 150000") == "t",
            "A login needs no dynamic shared memory before PostgreSQL 15."
        );
        await using var session = await node.ConnectAsync();
        var files =
            from pid in new[] { node.FindPostmasterPid(), session.ProcessID }
            from mapping in File.ReadAllLines($"/proc/{pid}/maps")
            where mapping.Contains(" /dev/shm/PostgreSQL.", StringComparison.Ordinal)
            select mapping.Split(' ')[^1];
        files.ToList().ForEach(File.Delete);
        await Assert.ThrowsAsync<PostgresException>(node.ConnectAsync);
    }
}
