using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

public class A_diverged_primary : ClusterTest
{
    [Fact]
    [Quick]
    public async Task Is_rewound_and_follows_and_its_private_rows_are_gone() =>
        await IsRewoundAsync(new ClusterOptions { LoopWaitSeconds = 1 });

    /// <summary>
    /// Many configurations keep the Unix socket in the data directory, and pg_rewind cannot copy a socket file.
    /// </summary>
    [Fact]
    public async Task Is_rewound_with_sockets_in_the_data_directory_and_copied_anew_when_asked()
    {
        var old = await IsRewoundAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 1,
                MoreLocal = new JsonObject
                {
                    ["postgresql"] = new JsonObject
                    {
                        ["parameters"] = new JsonObject { ["unix_socket_directories"] = "." },
                        ["use_unix_socket"] = true,
                    },
                },
            }
        );

        var mark = Path.Combine(old.DataDirectory, "left behind");
        await File.WriteAllTextAsync(mark, "", TestContext.Current.CancellationToken);
        Assert.Equal(200, (await old.Rest.PostAsync("/reinitialize", [])).Code);
        await Eventually.HoldsAsync("the old data directory is removed", Patience, () => !File.Exists(mark));
        await Cluster.WaitUntilStreamingAsync(old, Patience);
    }

    private async Task<AgentProcess> IsRewoundAsync(ClusterOptions options)
    {
        var old = await StartAsync(options);
        await Cluster.RequireOneReplicaAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        await Cluster.LoseHostAndLeaseAsync(old);
        var successor = await Cluster.WaitForLeaderAsync(Patience, otherThan: old);
        await writer.NextAcknowledgementAsync(Soon);

        // An operator starts the failed node manually and writes to it, so its timeline diverges from the new leader's.
        await WriteInSingleUserModeAsync(old, $"INSERT INTO {WriterClient.Table} VALUES (-1)");
        var directoryMadeAt = File.GetCreationTimeUtc(Path.Combine(old.DataDirectory, "PG_VERSION"));
        old.Start();
        await Cluster.WaitUntilStreamingAsync(old, Patience);

        Assert.Equal(directoryMadeAt, File.GetCreationTimeUtc(Path.Combine(old.DataDirectory, "PG_VERSION")));
        Assert.Equal("0", await old.QueryAsync($"SELECT count(*) FROM {WriterClient.Table} WHERE id = -1"));
        await AssertWritableAsync(successor.Name);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
        return old;
    }

    private static async Task WriteInSingleUserModeAsync(AgentProcess node, string sql)
    {
        // A killed postmaster keeps its PID until it is reaped, and until then its lock file blocks a new start.
        var killed = int.Parse(
            File.ReadLines(Path.Combine(node.DataDirectory, "postmaster.pid")).First(),
            CultureInfo.InvariantCulture
        );
        await Eventually.HoldsAsync("the killed postmaster is reaped", Patience, () =>
            LinuxProcesses.Read(killed) is null
        );
        var result = await Command.RunAsync(
            Path.Combine(node.Configuration.BinFolder, "postgres"),
            ["--single", "-D", node.DataDirectory, "-c", "synchronous_standby_names=", "postgres"],
            Patience,
            input: sql + "\n",
            unprivileged: true
        );
        Assert.True(result.ExitCode == 0, result.Err);
    }
}
