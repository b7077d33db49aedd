using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Replication.Rewind;

/// <summary>
/// After an interrupted rewind, the data directory looks complete but contains pages from two histories.
/// </summary>
public class InterruptedRewindTests
{
    private const string BeginsToCopy =
        "echo 'pg_rewind: need to copy 35 MB (total source directory size is 60 MB)' >&2";

    [Theory]
    [InlineData(BeginsToCopy + "; exit 1")]
    [InlineData(BeginsToCopy + "; kill -9 $$")]
    [InlineData("kill -9 $$")] // The output does not show whether copying began.
    [InlineData(
        "yes 'pg_rewind: 1/2 kB (50%) copied' | head -n 20000 >&2; echo 'pg_rewind: error: connection lost' >&2; exit 1"
    )] // The start of the output is truncated.
    [Slow]
    public async Task RequiresReinitialization(string tool)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.StopAsync();
        await using var c = await OpenWithFakeRewindAsync(b, tool);
        Assert.Equal(
            RewindOutcome.Interrupted,
            (await c.Server.RewindAsync(a.Upstream, TestServer.Cancellation)).Outcome
        );
        await Eventually.HoldsAsync(
            "the directory is reported as damaged",
            TestServer.WaitTimeout,
            () => c.Server.Latest.Directory is DataDirectory.Initialized { IsDamaged: true },
            TestServer.Cancellation
        );

        // The real pg_rewind would find nothing to do, because the control file is unchanged.
        var again = await b.Server.RewindAsync(a.Upstream, TestServer.Cancellation);
        Assert.Equal(RewindOutcome.Failed, again.Outcome);
        Assert.Contains("must be reinitialized", again.Detail, StringComparison.Ordinal);

        TestServer.AssertSucceeded(
            await b.Server.DiscardDataDirectoryAsync(DiscardReason.RewindFailed, TestServer.Cancellation)
        );
        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));
        await Eventually.HoldsAsync(
            "the new replica is intact",
            TestServer.WaitTimeout,
            () => b.Server.Latest.Directory is DataDirectory.Initialized { IsDamaged: false },
            TestServer.Cancellation
        );
    }

    [Theory]
    [InlineData("error: could not find previous WAL record", 1, RewindOutcome.Failed)]
    [InlineData("error while loading shared libraries: libpq.so.5", 127, RewindOutcome.Unavailable)]
    [InlineData("Permission denied", 126, RewindOutcome.Unavailable)]
    public async Task KeepsDirectoryUsable_WhenToolFailedBeforeCopying(string error, int code, RewindOutcome outcome)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.StopAsync();
        await using var c = await OpenWithFakeRewindAsync(b, $"echo 'pg_rewind: {error}' >&2; exit {code}");
        Assert.Equal(outcome, (await c.Server.RewindAsync(a.Upstream, TestServer.Cancellation)).Outcome);
        Assert.Equal(
            RewindOutcome.NotNeeded,
            (await b.Server.RewindAsync(a.Upstream, TestServer.Cancellation)).Outcome
        );
    }

    [Theory]
    [InlineData("true", RewindOutcome.NotStarted, RewindOutcome.NotNeeded)]
    [InlineData(BeginsToCopy, RewindOutcome.Interrupted, RewindOutcome.Failed)]
    [Slow]
    public async Task KillsAFrozenTool_AndKeepsUntouchedData(string work, RewindOutcome first, RewindOutcome second)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.StopAsync();
        await using var c = await OpenWithFakeRewindAsync(
            b,
            $"echo 'pg_rewind: connected to server' >&2; {work}; kill -STOP $$"
        );

        Assert.Equal(first, (await c.Server.RewindAsync(a.Upstream, TestServer.Cancellation)).Outcome);
        Assert.Equal(second, (await b.Server.RewindAsync(a.Upstream, TestServer.Cancellation)).Outcome);
    }

    [Fact]
    [Slow]
    public async Task KeepsDirectoryUsable_WhenSourceFreezesBeforeTheLogin()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.StopAsync();
        var source = Assert.IsType<ServerProcess.Running>(a.Server.Latest.Process).Pid;
        var tool = Path.Join(PostgresInstallation.BinDirectory, "pg_rewind");
        await using var c = await OpenWithFakeRewindAsync(
            b,
            $"kill -STOP {source}; trap 'kill -CONT {source}' EXIT; {tool} \"$@\""
        );

        Assert.Equal(
            RewindOutcome.NotStarted,
            (await c.Server.RewindAsync(a.Upstream, TestServer.Cancellation)).Outcome
        );
    }

    [Fact]
    public async Task RealToolAnnouncesStartOfCopying()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await a.StopAsync();
        TestServer.AssertSucceeded(
            await b.Server.PromoteAsync(default, TestServer.DeadlineIn(30), TestServer.Cancellation)
        );
        Assert.True(
            await b.Server.WaitForControlStateAsync(
                [ControlState.InProduction],
                TestServer.DeadlineIn(20),
                TestServer.Cancellation
            )
        );
        Assert.True((await b.Server.CheckpointAsync(TimeSpan.FromSeconds(20), TestServer.Cancellation)).Succeeded);
        await a.StartAsync(asPrimary: true);
        await a.QueryAsync("CREATE TABLE lost()");
        await a.StopAsync();
        var outputFile = Path.Combine(Path.GetDirectoryName(a.Options.DataDirectory)!, "output");
        var rewind = ShellText.Quote(Path.Combine(PostgresInstallation.BinDirectory, "pg_rewind"));
        await using var c = await OpenWithFakeRewindAsync(a, $"{rewind} \"$@\" 2>{ShellText.Quote(outputFile)}");
        var rewound = await c.Server.RewindAsync(b.Upstream, TestServer.Cancellation);
        Assert.True(rewound.Outcome == RewindOutcome.Done, rewound.Detail);
        Assert.Matches(
            "(?s)pg_rewind: connected to server.*reading source file list.*need to copy",
            await File.ReadAllTextAsync(outputFile, TestServer.Cancellation)
        );
        Assert.False(((DataDirectory.Initialized)c.Server.Latest.Directory).IsDamaged);
    }

    /// <summary>
    /// Opens the same data directory with an agent that runs <paramref name="script"/> instead of <c>pg_rewind</c>.
    /// </summary>
    private static async Task<TestServer> OpenWithFakeRewindAsync(TestServer server, string script)
    {
        var directory = Path.GetDirectoryName(server.Options.DataDirectory)!;
        var tool = Path.Combine(directory, $"tool-{Guid.NewGuid():N}");
        TestExecutable.Write(tool, $"#!/bin/sh\n{script}\n");
        return await TestServer.OpenAsync(
            server.Options.Name,
            c =>
            {
                c["postgresql"]!["bin_name"] = new JsonObject { ["pg_rewind"] = tool };
                (c["haagent"] ??= new JsonObject())["stall_timeout"] = 10;
            },
            rootDirectory: directory
        );
    }
}
