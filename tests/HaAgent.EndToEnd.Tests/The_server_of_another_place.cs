using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// Debian's <c>postgresql.conf</c> names the data directory. After a move it may name the old one, whose server would be writable without the leader key.
/// </summary>
public sealed class The_server_of_another_place : ClusterTest
{
    private static readonly int Rounds = int.Parse(
        Environment.GetEnvironmentVariable("HAAGENT_TEST_ROUNDS") ?? "3",
        System.Globalization.CultureInfo.InvariantCulture
    );

    private static readonly TimeSpan LongestRound = TimeSpan.FromSeconds(5);

    [Fact]
    public async Task Is_never_started_whenever_agent_and_PostgreSQL_end()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1, Witness = false });
        var node = Cluster.Nodes[0];
        var old = Path.Combine(node.Folder, "old");
        (
            await Command.RunAsync(
                Path.Combine(node.Configuration.BinFolder, "initdb"),
                ["--pgdata", old, "--no-sync", "--username=postgres"],
                Patience,
                unprivileged: true
            )
        ).OrThrow();
        var folder = ServiceUser.CreateFolder(
            Path.Combine(node.Folder, "conf"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        );
        node.WriteConfiguration(
            node.Configuration with
            {
                MoreLocal = new JsonObject { ["postgresql"] = new JsonObject { ["config_dir"] = folder } },
            }
        );
        Lead(folder, old);
        using var watched = new OldPlace(old);
        var random = new Random();
        for (var round = 1; round <= Rounds; round++)
        {
            // The first half before the cluster is founded, the second after a crash of the running server.
            if (round > Rounds / 2)
            {
                Lead(folder, node.DataDirectory);
                await StartedAgainAsync(node, TimeSpan.Zero);
                await Cluster.WaitForLeaderAsync(Patience);
                Lead(folder, old);
                node.KillPostgres();
            }

            await StartedAgainAsync(node, LongestRound * random.NextDouble());
            await node.KillAgentAsync();
            Assert.True(
                watched.Writable == TimeSpan.Zero,
                $"round {round}: the server of the old place was writable for {watched.Writable}"
            );
        }

        Measured.Note(
            $"{Rounds} rounds with a configuration that leads to another server: writable there without the leader key",
            watched.Writable,
            "0 s"
        );
        Assert.False(File.Exists(Path.Combine(old, "postmaster.opts")), "a server was started in the old place");
        Assert.Contains($"sets data_directory = '{old}'", node.LastLog(1000), StringComparison.Ordinal);

        Lead(folder, node.DataDirectory);
        await StartedAgainAsync(node, TimeSpan.Zero);
        await Cluster.WaitForLeaderAsync(Patience);
        Assert.Equal(node.DataDirectory, await node.QueryAsync("SHOW data_directory"));
    }

    /// <summary>As a service manager does it: whenever the agent ends, it is started again.</summary>
    private static async Task StartedAgainAsync(AgentProcess node, TimeSpan during)
    {
        var began = Stopwatch.GetTimestamp();
        do
        {
            if (!node.IsRunning)
            {
                node.Start();
            }

            await Task.Delay(TimeSpan.FromMilliseconds(10), TestContext.Current.CancellationToken); // the time that a round lasts
        } while (Stopwatch.GetElapsedTime(began) < during);
    }

    /// <summary>The line that Debian's tools write, in the file that PostgreSQL reads: the agent renames it with its first start.</summary>
    private static void Lead(string folder, string dataDirectory)
    {
        var renamed = Path.Combine(folder, "postgresql.base.conf");
        var file = File.Exists(renamed) ? renamed : Path.Combine(folder, "postgresql.conf");
        File.WriteAllText(file, $"data_directory = '{dataDirectory}'\n");
        ServiceUser.Own(file);
    }

    /// <summary>Looks all the time whether a server there accepts writes: by what its postmaster writes into its pid file.</summary>
    private sealed class OldPlace : IDisposable
    {
        private readonly string _pidFile;
        private readonly Thread _thread;
        private volatile bool _ended;
        private long _ticks;

        public OldPlace(string directory)
        {
            _pidFile = Path.Combine(directory, "postmaster.pid");
            _thread = new(Watch) { IsBackground = true };
            _thread.Start();
        }

        public TimeSpan Writable => Stopwatch.GetElapsedTime(0, Interlocked.Read(ref _ticks));

        public void Dispose()
        {
            _ended = true;
            _thread.Join();
        }

        private void Watch()
        {
            var last = Stopwatch.GetTimestamp();
            while (!_ended)
            {
                Thread.Sleep(5);
                var now = Stopwatch.GetTimestamp();
                if (IsReady())
                {
                    Interlocked.Add(ref _ticks, now - last);
                }

                last = now;
            }
        }

        private bool IsReady()
        {
            try
            {
                return File.Exists(_pidFile)
                    && File.ReadAllLines(_pidFile) is [var pid, .., var status]
                    && status.Trim() == "ready"
                    && int.TryParse(pid, out var number)
                    && LinuxProcesses.IsAlive(number);
            }
            catch (IOException)
            {
                return false; // it was removed at this moment
            }
        }
    }
}
