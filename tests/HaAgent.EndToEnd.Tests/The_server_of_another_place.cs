using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// On Debian, <c>postgresql.conf</c> sets <c>data_directory</c>. After the data has been moved, it may still name the
/// old directory, and a server started there would be writable without the leader lock.
/// </summary>
public sealed class The_server_of_another_place : ClusterTest
{
    private static readonly int Rounds = int.Parse(
        Environment.GetEnvironmentVariable("HAAGENT_TEST_ROUNDS") ?? "3",
        CultureInfo.InvariantCulture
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
            // The first half of the rounds runs before the bootstrap, and the second half after a crash of PostgreSQL.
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
                $"Round {round}: a server in the old data directory was writable for {watched.Writable}."
            );
        }

        Measured.Note(
            $"time writable in the old data directory, in {Rounds} rounds with a stale data_directory",
            watched.Writable,
            "0 s"
        );
        Assert.False(
            File.Exists(Path.Combine(old, "postmaster.opts")),
            "A server was started in the old data directory."
        );
        Assert.Contains($"sets data_directory = '{old}'", node.LastLog(1000), StringComparison.Ordinal);

        Lead(folder, node.DataDirectory);
        await StartedAgainAsync(node, TimeSpan.Zero);
        await Cluster.WaitForLeaderAsync(Patience);
        Assert.Equal(node.DataDirectory, await node.QueryAsync("SHOW data_directory"));
    }

    /// <summary>
    /// Restarts the agent whenever it exits, as systemd would, until <paramref name="during"/> has passed.
    /// </summary>
    private static async Task StartedAgainAsync(AgentProcess node, TimeSpan during)
    {
        var began = Stopwatch.GetTimestamp();
        do
        {
            if (!node.IsRunning)
            {
                node.Start();
            }

            await Task.Delay(TimeSpan.FromMilliseconds(10), TestContext.Current.CancellationToken);
        } while (Stopwatch.GetElapsedTime(began) < during);
    }

    /// <summary>
    /// Writes <c>data_directory</c> as Debian's tools do. The agent renames the file to <c>postgresql.base.conf</c> at
    /// its first start.
    /// </summary>
    private static void Lead(string folder, string dataDirectory)
    {
        var renamed = Path.Combine(folder, "postgresql.base.conf");
        var file = File.Exists(renamed) ? renamed : Path.Combine(folder, "postgresql.conf");
        File.WriteAllText(file, $"data_directory = '{dataDirectory}'\n");
        ServiceUser.Own(file);
    }

    /// <summary>
    /// Polls <c>postmaster.pid</c> in a data directory, and adds up the time during which a server there is ready.
    /// </summary>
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
                return false; // the file has just been removed
            }
        }
    }
}
