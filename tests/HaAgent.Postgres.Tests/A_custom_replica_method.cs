using System.Text.Json.Nodes;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using HaAgent.Testing;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

public class A_custom_replica_method
{
    /// <summary>
    /// A script that parses <c>--datadir</c> and <c>--connstring</c>, as one written for Patroni would.
    /// </summary>
    private const string Copy = """
        printf '%s\n' "$@" >"$0.args"
        for word; do case $word in --datadir=*) to=${word#*=} ;; --connstring=*) from=${word#*=} ;; esac; done
        pg_basebackup --pgdata="$to" --dbname="$from" --no-password --checkpoint=fast
        """;

    [Fact]
    public async Task Makes_a_replica_that_streams()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await OpenAsync(a, [("ours", Copy)], section => section["ours"]!["retries"] = 3);
        TestServer.Succeeds(
            await a.Server.ChangeSlotsAsync(
                [new SlotChange.CreatePhysical(new NodeName("b").SlotName())],
                TestServer.Stop
            )
        );

        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));
        await b.StartAsync(asPrimary: false, a.Upstream);

        await Eventually.HoldsAsync(
            "b streams",
            TestServer.Soon,
            async () => (await b.ProbeAsync()).ReplicationState == "streaming",
            TestServer.Stop
        );
        var words = await File.ReadAllLinesAsync(Path.Combine(a.Folder, "ours.args"), TestServer.Stop);
        Assert.Equal(
            ["--retries=3", "--scope=demo", "--role=replica", $"--datadir={b.Options.DataDirectory}"],
            words[..4]
        );
        Assert.Matches(
            $"^--connstring=dbname=postgres user=replicator host=127.0.0.1 port={a.Options.Port} ",
            Assert.Single(words[4..])
        );
        Assert.Contains("replica has been created using ours", b.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task That_fails_with_megabytes_of_words_is_followed_by_the_next_and_leaves_it_nothing()
    {
        await using var a = await TestServer.PrimaryAsync();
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

        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));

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
    public async Task That_hangs_ends_with_all_its_children_when_it_is_called_off()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await OpenAsync(
            a,
            [
                (
                    "hangs",
                    """mkdir -p "$DIRECTORY"; (setsid sleep 1000 & echo $! >"$0.left"); touch "$0.hangs"; sleep 1000"""
                ),
            ]
        );
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(TestServer.Stop);
        var copying = b.Server.CloneAsync(new(a.Upstream), enough.Token);
        await Eventually.HoldsAsync(
            "the command hangs",
            TestServer.Soon,
            () => File.Exists(Path.Combine(a.Folder, "hangs.hangs")),
            TestServer.Stop
        );
        var left = int.Parse(await File.ReadAllTextAsync(Path.Combine(a.Folder, "hangs.left"), TestServer.Stop), null);

        // The shell knows the pid after the fork, which is before the child has called exec.
        await Eventually.HoldsAsync(
            "the detached child runs sleep",
            TestServer.Soon,
            () => ProcScan.TitleOf(left).StartsWith("sleep", StringComparison.Ordinal),
            TestServer.Stop
        );

        await enough.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => copying);
        Assert.DoesNotContain("sleep", ProcScan.TitleOf(left), StringComparison.Ordinal);
        Assert.IsType<DataDirectory.Empty>((await b.Server.ProbeAsync(TestServer.In(5), TestServer.Stop)).Directory);
    }

    [Fact]
    public async Task Is_not_believed_when_it_has_restored_nothing_or_another_cluster()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await OpenAsync(
            a,
            [("nothing", "sleep 1000 &"), ("another", """initdb --no-sync --pgdata="$DIRECTORY" """)]
        );

        var result = await b.Server.CloneAsync(
            new(a.Upstream, SystemIdentifier: "7000000000000000001"),
            TestServer.Stop
        );

        Assert.False(result.Done);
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
    public async Task With_keep_data_gets_the_files_of_the_copy_that_it_replaces()
    {
        await using var a = await TestServer.PrimaryAsync();
        await using var b = await OpenAsync(
            a,
            [("delta", """ls "$DIRECTORY" "$DIRECTORY/global" >"$0.found"; exit 1"""), ("basebackup", "")],
            section => section["delta"]!["keep_data"] = true
        );
        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream, Plain: true), TestServer.Stop));
        Assert.False(File.Exists(Path.Combine(a.Folder, "delta.found")));

        TestServer.Succeeds(await b.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Stop));
        Assert.IsType<DataDirectory.Empty>(b.Server.Latest.Directory);
        TestServer.Succeeds(await b.Server.CloneAsync(new(a.Upstream), TestServer.Stop));

        var found = await File.ReadAllLinesAsync(Path.Combine(a.Folder, "delta.found"), TestServer.Stop);
        Assert.Contains("PG_VERSION", found);
        Assert.DoesNotContain("pg_control", found);
        await b.StartAsync(asPrimary: false, a.Upstream);
    }

    [Fact]
    public async Task Is_tried_without_a_leader_only_if_it_needs_none()
    {
        await using var a = await TestServer.PrimaryAsync();
        var copy = $"""cp -a {ShellText.Quote(a.Options.DataDirectory)}/. "$DIRECTORY" """;
        await using var b = await OpenAsync(a, [("basebackup", ""), ("needs", "exit 1"), ("backup", copy)], section =>
            section["backup"]!["no_leader"] = true
        );
        await a.StopAsync();

        TestServer.Succeeds(await b.Server.CloneAsync(new(null), TestServer.Stop));

        await b.StartAsync(asPrimary: false);
        Assert.DoesNotContain("Error creating replica", b.Log.ToString(), StringComparison.Ordinal);
    }

    /// <param name="methods">Name and shell script of each, in the order in which they are configured.</param>
    internal static Task<TestServer> OpenAsync(
        TestServer leader,
        (string Name, string Script)[] methods,
        Action<JsonObject>? change = null
    ) => TestServer.OpenAsync("b", folder: leader.Folder, change: configuration =>
        {
            var section = configuration["postgresql"]!.AsObject();
            section["create_replica_methods"] = new JsonArray([
                .. methods.Select(method => JsonValue.Create(method.Name)),
            ]);
            foreach (var (name, script) in methods.Where(method => method.Script.Length > 0))
            {
                section[name] = new JsonObject
                {
                    ["command"] = Program(leader.Folder, name, (string)section["data_dir"]!, script),
                };
            }

            change?.Invoke(section);
        });

    /// <returns>The path of the new script, quoted for a <c>command</c> setting.</returns>
    internal static string Program(string folder, string name, string dataDirectory, string script)
    {
        var path = Path.Combine(folder, name);
        File.WriteAllText(
            path,
            $"""
            #!/bin/sh
            PATH={ShellText.Quote(PostgresInstallation.BinDirectory)}:$PATH
            DIRECTORY={ShellText.Quote(dataDirectory)}
            {script}

            """
        );
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return ShellText.Quote(path);
    }
}
