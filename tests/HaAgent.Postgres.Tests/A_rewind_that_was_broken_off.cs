using HaAgent.Core.Server;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// After an interrupted rewind, the data directory looks complete but contains pages from two histories.
/// </summary>
public class A_rewind_that_was_broken_off
{
    private const string BeginsToCopy =
        "echo 'pg_rewind: need to copy 35 MB (total source directory size is 60 MB)' >&2";

    [Theory]
    [InlineData(BeginsToCopy + "; exit 1")]
    [InlineData(BeginsToCopy + "; kill -9 $$")]
    [InlineData("kill -9 $$")] // The tool's progress is unknown.
    [InlineData(
        "yes 'pg_rewind: 1/2 kB (50%) copied' | head -n 20000 >&2; echo 'pg_rewind: error: connection lost' >&2; exit 1"
    )] // The start of the output is truncated.
    public async Task Leaves_a_directory_that_only_a_new_copy_mends(string tool)
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await b.StopAsync();
        await using var c = await WithToolAsync(b, tool);
        Assert.Equal(RewindOutcome.Failed, (await c.Server.RewindAsync(a.Upstream, TestServer.Stop)).Outcome);
        await Eventually.HoldsAsync(
            "the directory is reported as damaged",
            TestServer.Soon,
            () => c.Server.Latest.Directory is DataDirectory.Initialized { Damaged: true },
            TestServer.Stop
        );

        // The real pg_rewind would find nothing to do, because the control file is unchanged.
        var again = await b.Server.RewindAsync(a.Upstream, TestServer.Stop);
        Assert.Equal(RewindOutcome.Failed, again.Outcome);
        Assert.Contains("must be reinitialized", again.Detail, StringComparison.Ordinal);

        TestServer.Succeeds(await b.Server.DiscardDataDirectoryAsync(DiscardReason.RewindFailed, TestServer.Stop));
        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
        await Eventually.HoldsAsync(
            "the new replica is intact",
            TestServer.Soon,
            () => b.Server.Latest.Directory is DataDirectory.Initialized { Damaged: false },
            TestServer.Stop
        );
    }

    [Fact]
    public async Task Before_it_had_changed_anything_leaves_none()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await b.StopAsync();
        await using var c = await WithToolAsync(
            b,
            "echo 'pg_rewind: error: could not find previous WAL record' >&2; exit 1"
        );
        Assert.Equal(RewindOutcome.Failed, (await c.Server.RewindAsync(a.Upstream, TestServer.Stop)).Outcome);
        Assert.Equal(RewindOutcome.NotNeeded, (await b.Server.RewindAsync(a.Upstream, TestServer.Stop)).Outcome);
    }

    [Fact]
    public async Task Is_told_by_what_the_tool_says_when_it_begins_to_copy()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await a.ReplicaAsync("b");
        await a.StopAsync();
        TestServer.Succeeds(await b.Server.PromoteAsync(default, TestServer.In(5), TestServer.Stop));
        Assert.True(
            await b.Server.WaitForControlStateAsync([ControlState.InProduction], TestServer.In(20), TestServer.Stop)
        );
        Assert.True((await b.Server.CheckpointAsync(TimeSpan.FromSeconds(20), TestServer.Stop)).Done);
        await a.StartAsync(asPrimary: true);
        await a.AskAsync("CREATE TABLE lost()");
        await a.StopAsync();
        var said = Path.Combine(Path.GetDirectoryName(a.Options.DataDirectory)!, "output");
        var rewind = ShellText.Quote(Path.Combine(PostgresInstallation.BinDirectory, "pg_rewind"));
        await using var c = await WithToolAsync(a, $"{rewind} \"$@\" 2>{ShellText.Quote(said)}");
        var rewound = await c.Server.RewindAsync(b.Upstream, TestServer.Stop);
        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        Assert.Contains("need to copy", await File.ReadAllTextAsync(said, TestServer.Stop), StringComparison.Ordinal);
        Assert.False(((DataDirectory.Initialized)c.Server.Latest.Directory).Damaged);
    }

    /// <summary>
    /// Opens the same data directory with an agent that runs <paramref name="script"/> instead of <c>pg_rewind</c>.
    /// </summary>
    private static async Task<TestServer> WithToolAsync(TestServer server, string script)
    {
        var folder = Path.GetDirectoryName(server.Options.DataDirectory)!;
        var tool = Path.Combine(folder, $"tool-{Guid.NewGuid():N}");
        await File.WriteAllTextAsync(tool, $"#!/bin/sh\n{script}\n", TestServer.Stop);
        File.SetUnixFileMode(tool, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        return await TestServer.OpenAsync(
            server.Options.Name,
            c => c["postgresql"]!["bin_name"] = new System.Text.Json.Nodes.JsonObject { ["pg_rewind"] = tool },
            folder: folder
        );
    }
}
