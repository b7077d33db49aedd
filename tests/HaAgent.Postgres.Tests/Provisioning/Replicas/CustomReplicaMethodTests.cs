using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Provisioning.Replicas;

public class CustomReplicaMethodTests
{
    /// <summary>
    /// A script that parses <c>--datadir</c> and <c>--connstring</c>, as one written for Patroni would.
    /// </summary>
    private const string CopyScript = """
        printf '%s\n' "$@" >"$0.args"
        for word; do case $word in --datadir=*) to=${word#*=} ;; --connstring=*) from=${word#*=} ;; esac; done
        pg_basebackup --pgdata="$to" --dbname="$from" --no-password --checkpoint=fast
        """;

    [Fact]
    public async Task CreatesStreamingReplica()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await OpenAsync(a, [("ours", CopyScript)], section => section["ours"]!["retries"] = 3);
        TestServer.AssertSucceeded(
            await a.Server.ChangeSlotsAsync(
                [new SlotChange.CreatePhysical(new NodeName("b").ToSlotName())],
                TestServer.Cancellation
            )
        );

        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));
        await b.StartAsync(asPrimary: false, a.Upstream);

        await Eventually.HoldsAsync(
            "b streams",
            TestServer.WaitTimeout,
            async () => (await b.ProbeAsync()).IsStreaming,
            TestServer.Cancellation
        );
        var arguments = await File.ReadAllLinesAsync(
            Path.Combine(a.RootDirectory, "ours.args"),
            TestServer.Cancellation
        );
        Assert.Equal(
            ["--retries=3", "--scope=demo", "--role=replica", $"--datadir={b.Options.DataDirectory}"],
            arguments[..4]
        );
        Assert.Matches(
            $"^--connstring=dbname=postgres user=replicator host=127.0.0.1 port={a.Options.Port} ",
            Assert.Single(arguments[4..])
        );
        Assert.Contains("replica has been created using ours", b.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task CleansUpAndTriesNextMethod_WhenCommandFailsVerbosely()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await OpenAsync(
            a,
            [
                (
                    "loud",
                    """mkdir -p "$DIRECTORY"; touch "$DIRECTORY/half"; """
                        + """head -c 20000000 /dev/zero | tr '\0' x; echo 'no such stanza'; exit 3"""
                ),
                ("basebackup", ""),
            ]
        );

        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));

        Assert.False(File.Exists(Path.Combine(b.Options.DataDirectory, "half")));
        var line = Assert.Single(b.Log.Lines, line =>
            line.Contains("Error creating replica using method loud", StringComparison.Ordinal)
        );
        Assert.Contains("exit code 3", line, StringComparison.Ordinal);
        Assert.Contains(
            "no such stanza. Trying the next of postgresql.create_replica_methods: basebackup",
            line,
            StringComparison.Ordinal
        );
        Assert.InRange(line.Length, 100, 3000);
    }

    [Fact]
    public async Task KillsAllChildren_WhenCanceled()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await OpenAsync(
            a,
            [
                (
                    "hangs",
                    """mkdir -p "$DIRECTORY"; (setsid sleep 1000 & echo $! >"$0.left"); touch "$0.hangs"; sleep 1000"""
                ),
            ]
        );
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(TestServer.Cancellation);
        var copying = b.Server.CreateReplicaAsync(new(a.Upstream), cancellation.Token);
        await Eventually.HoldsAsync(
            "the command hangs",
            TestServer.WaitTimeout,
            () => File.Exists(Path.Combine(a.RootDirectory, "hangs.hangs")),
            TestServer.Cancellation
        );
        var childPid = int.Parse(
            await File.ReadAllTextAsync(Path.Combine(a.RootDirectory, "hangs.left"), TestServer.Cancellation),
            null
        );

        // The shell writes the PID right after the fork, so the child may not have called exec yet.
        await Eventually.HoldsAsync(
            "the detached child runs sleep",
            TestServer.WaitTimeout,
            () => ProcScan.GetTitle(childPid).StartsWith("sleep", StringComparison.Ordinal),
            TestServer.Cancellation
        );

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => copying);
        Assert.DoesNotContain("sleep", ProcScan.GetTitle(childPid), StringComparison.Ordinal);
        Assert.IsType<DataDirectory.Empty>(
            (await b.Server.ProbeAsync(TestServer.DeadlineIn(5), TestServer.Cancellation)).Directory
        );
    }

    [Theory]
    [InlineData("mkdir", false, false, 1)]
    [InlineData("mkdir", true, false, 1)]
    [InlineData("mkdir", false, true, 1)]
    [InlineData("mkdir", true, true, 2)]
    [InlineData("ls", false, false, 2)]
    [InlineData("test -d", false, false, 2)]
    [InlineData("test ! -e", true, true, 2)]
    [InlineData("ls", true, true, 1)]
    [Slow]
    public async Task Succeeds_WhetherCommandCreatesOrRequiresDirectory(
        string program,
        bool exists,
        bool keepsData,
        int expectedRuns
    )
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var script = $"""echo >>"$0.runs"; {program} "$DIRECTORY" || exit 1{"\n"}{CopyScript}""";
        await using var b = await OpenAsync(a, [("ours", script)], section =>
            section["ours"]!["keep_data"] = keepsData
        );
        if (exists)
        {
            Directory.CreateDirectory(b.Options.DataDirectory);
        }

        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));

        Assert.Equal(expectedRuns, File.ReadLines(Path.Combine(a.RootDirectory, "ours.runs")).Count());
    }

    [Fact]
    public async Task KeepsSymbolicLink_WhenItIsTheDataDirectory()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await OpenAsync(a, [("creates", """mkdir "$DIRECTORY" """), ("ours", CopyScript)]);
        var volume = Directory.CreateDirectory(Path.Combine(a.RootDirectory, "volume")).FullName;
        Directory.CreateSymbolicLink(b.Options.DataDirectory, volume);

        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));

        Assert.True(File.Exists(Path.Combine(volume, "PG_VERSION")));
    }

    [Fact]
    public async Task RejectsResult_WhenEmptyOrFromAnotherCluster()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await OpenAsync(
            a,
            [("nothing", "sleep 1000 &"), ("another", """initdb --no-sync --pgdata="$DIRECTORY" """)]
        );

        var result = await b.Server.CreateReplicaAsync(
            new(a.Upstream, SystemIdentifier: "7000000000000000001"),
            TestServer.Cancellation
        );

        Assert.False(result.Succeeded);
        Assert.Contains(
            "postgresql.nothing: the command exited with code 0, but",
            result.Detail,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "postgresql.another: the command restored another cluster",
            result.Detail,
            StringComparison.Ordinal
        );
        Assert.Contains("left sleep", b.Log.ToString(), StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(b.Options.DataDirectory));
    }

    [Fact]
    public async Task KeepsOldFiles_WhenKeepDataIsSet()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await OpenAsync(
            a,
            [("delta", """ls "$DIRECTORY" "$DIRECTORY/global" >"$0.found"; exit 1"""), ("basebackup", "")],
            section => section["delta"]!["keep_data"] = true
        );
        TestServer.AssertSucceeded(
            await b.Server.CreateReplicaAsync(new(a.Upstream, ForceBaseBackup: true), TestServer.Cancellation)
        );
        Assert.False(File.Exists(Path.Combine(a.RootDirectory, "delta.found")));

        TestServer.AssertSucceeded(
            await b.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Cancellation)
        );
        Assert.IsType<DataDirectory.Empty>(b.Server.Latest.Directory);
        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), TestServer.Cancellation));

        var found = await File.ReadAllLinesAsync(Path.Combine(a.RootDirectory, "delta.found"), TestServer.Cancellation);
        Assert.Contains("PG_VERSION", found);
        Assert.DoesNotContain("pg_control", found);
        await b.StartAsync(asPrimary: false, a.Upstream);
    }

    [Fact]
    public async Task TriesOnlyNoLeaderMethods_WhenThereIsNoLeader()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var copy = $"""cp -a {ShellText.Quote(a.Options.DataDirectory)}/. "$DIRECTORY" """;
        await using var b = await OpenAsync(a, [("basebackup", ""), ("needs", "exit 1"), ("backup", copy)], section =>
            section["backup"]!["no_leader"] = true
        );
        await a.StopAsync();

        TestServer.AssertSucceeded(await b.Server.CreateReplicaAsync(new(null), TestServer.Cancellation));

        await b.StartAsync(asPrimary: false);
        Assert.DoesNotContain("Error creating replica", b.Log.ToString(), StringComparison.Ordinal);
    }

    /// <summary>Opens an empty node "b" that has these <c>create_replica_methods</c>.</summary>
    /// <param name="methods">The name and shell script of each method, in the order in which they are tried.</param>
    internal static Task<TestServer> OpenAsync(
        TestServer leader,
        (string Name, string Script)[] methods,
        Action<JsonObject>? change = null
    ) => TestServer.OpenAsync("b", rootDirectory: leader.RootDirectory, change: configuration =>
        {
            var section = configuration["postgresql"]!.AsObject();
            section["create_replica_methods"] = new JsonArray([
                .. methods.Select(method => JsonValue.Create(method.Name)),
            ]);
            foreach (var (name, script) in methods.Where(method => method.Script.Length > 0))
            {
                section[name] = new JsonObject
                {
                    ["command"] = WriteScript(leader.RootDirectory, name, (string)section["data_dir"]!, script),
                };
            }

            change?.Invoke(section);
        });

    /// <summary>Writes a shell script in which <c>$DIRECTORY</c> is the data directory.</summary>
    /// <returns>The path of the script, quoted for a <c>command</c> setting.</returns>
    internal static string WriteScript(string directory, string name, string dataDirectory, string script)
    {
        var path = Path.Combine(directory, name);
        TestExecutable.Write(
            path,
            $"""
            #!/bin/sh
            PATH={ShellText.Quote(PostgresInstallation.BinDirectory)}:$PATH
            DIRECTORY={ShellText.Quote(dataDirectory)}
            {script}

            """
        );
        return ShellText.Quote(path);
    }
}
