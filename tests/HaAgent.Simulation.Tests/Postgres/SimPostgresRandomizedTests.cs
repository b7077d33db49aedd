using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;
using HaAgent.Simulation.PostgresAdapter;

namespace HaAgent.Simulation.Tests.Postgres;

/// <summary>Applies random agent actions and faults to three simulated servers.</summary>
public class SimPostgresRandomizedTests
{
    private const int Seeds = 60;

    [Fact]
    public void KeepsAcknowledgedCommitsAndConsistentStandbys()
    {
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            _ = RunRandomActions(seed);
        }
    }

    [Fact]
    public void IsDeterministic()
    {
        for (var seed = 1UL; seed <= Seeds / 10; seed++)
        {
            Assert.Equal(RunRandomActions(seed), RunRandomActions(seed));
        }
    }

    private static string RunRandomActions(ulong seed)
    {
        var cluster = SimPostgresFixture.CreateStreaming(seed);
        var random = cluster.World.CreateRandom("test");
        var servers = new[] { cluster.A, cluster.B, cluster.C };
        var agents = new Dictionary<SimPostgresServer, SingleJobAgent>();
        var lastAcks = new Dictionary<SimPostgresServer, CommitAck>();
        cluster.Environment.CommitAcknowledged += ack => lastAcks[ack.Server] = ack;
        cluster.Environment.RewindStarted += (target, _) => lastAcks.Remove(target);
        cluster.Environment.Discarded += (server, _) => lastAcks.Remove(server);
        // A base backup may replace a directory that is only unmounted, so forget the commits in that directory.
        cluster.Environment.Cloned += (copy, _) => lastAcks.Remove(copy);
        for (var i = 0; i < 120; i++)
        {
            var current = random.Pick(servers);
            if (!agents.TryGetValue(current, out var agent) || agent.Process.IsDead)
            {
                agents[current] = agent = new(cluster.GetAgentProcess(current), cluster.CreateAdapter(current));
            }

            var previousDirectory = current.Directory;
            RunRandomAction(cluster, agent, current, random.Pick(servers), random);
            if (current.Directory != previousDirectory)
            {
                lastAcks.Remove(current); // Another directory is mounted now.
            }

            cluster.RunFor(random.NextDouble() * 4);
            foreach (var server in servers)
            {
                var hasData = server.Directory is { Content: DirectoryContent.Initialized, IsPartiallyRewound: false };
                Assert.True(
                    !hasData || !lastAcks.TryGetValue(server, out var ack) || server.Contains(ack),
                    $"seed {seed}: {server.Name} has lost {lastAcks.GetValueOrDefault(server)}\n{cluster.World.Log.Text}"
                );
                Assert.True(IsPrefixOfUpstream(server), $"seed {seed}: {server.Name}\n{cluster.World.Log.Text}");
            }
        }

        Assert.False(cluster.World.Coverage.ContainsKey("two tools at once"));
        return cluster.World.Log.Text;
    }

    private static bool IsPrefixOfUpstream(SimPostgresServer standby) =>
        standby.Instance is not { Receiver.IsStreaming: true }
        || standby.Directory.UpstreamUrl is not { } url // The setting may already be for the next start.
        || standby.Environment.Find(url) is not { Instance: not null } upstream
        || upstream.Instance.Senders.Streams.All(stream => stream.Name != standby.Name)
        || upstream.Directory.Branch!.Includes(
            standby.Directory.Branch!,
            standby.Directory.Flushed,
            upstream.Directory.Written
        );

    private static void RunRandomAction(
        SimPostgresFixture cluster,
        SingleJobAgent agent,
        SimPostgresServer server,
        SimPostgresServer other,
        SimRandom random
    )
    {
        var adapter = agent.Adapter;
        var choice = random.NextInt(24);
        switch (choice)
        {
            case < 6:
                server.TryWrite("client", _ => { });
                break;
            case 6:
                agent.StartJobIfIdle(postgres =>
                    postgres.StartAsync(
                        new(AsPrimary: true, Follow: null),
                        Instant.Never,
                        TimeSpan.FromSeconds(10),
                        SimPostgresFixture.NoCancellation
                    )
                );
                break;
            case 7 or 8 or 9:
                agent.StartJobIfIdle(postgres =>
                    postgres.StartAsync(
                        new(AsPrimary: false, SimPostgresFixture.ToUpstream(other)),
                        Instant.Never,
                        TimeSpan.FromSeconds(10),
                        SimPostgresFixture.NoCancellation
                    )
                );
                break;
            case 10:
                adapter.Signal(random.Pick([StopMode.Smart, StopMode.Fast, StopMode.Immediate]));
                break;
            case 11:
                agent.StartJobIfIdle(postgres =>
                    postgres.PromoteAsync(default, Instant.Never, SimPostgresFixture.NoCancellation)
                );
                break;
            case 12:
                agent.StartJobIfIdle(postgres =>
                    postgres.RewindAsync(SimPostgresFixture.ToUpstream(other), SimPostgresFixture.NoCancellation)
                );
                break;
            case 13:
                agent.StartJobIfIdle(postgres => ReinitializeAsync(postgres, other));
                break;
            case 14:
                _ = adapter.ChangeSlotsAsync(
                    [.. "abc".Select(name => new SlotChange.CreatePhysical($"{name}"))],
                    SimPostgresFixture.NoCancellation
                );
                break;
            default:
                InjectOrHealFault(choice, cluster, server, other, random);
                break;
        }
    }

    private static void InjectOrHealFault(
        int choice,
        SimPostgresFixture cluster,
        SimPostgresServer server,
        SimPostgresServer other,
        SimRandom random
    )
    {
        switch (choice)
        {
            case 15:
                random.Pick<Action>([
                    server.KillPostmaster,
                    server.KillAllProcesses,
                    server.LosePower,
                    server.CrashBackend,
                ])();
                break;
            case 16:
                server.Hang(random.Pick([HangKind.Disk, HangKind.AllProcesses, HangKind.PostmasterOnly]));
                break;
            case 17 or 18:
                server.Resume();
                cluster.GetAgentProcess(server).Thaw();
                break;
            case 19:
                cluster.World.Network.Cut(server.Name, other.Name);
                break;
            case 20:
                cluster.World.Network.HealAll();
                break;
            case 21:
                server.SetDiskFull(random.NextBool(0.3));
                break;
            case 22:
                random.Pick<Action>([
                    cluster.GetAgentProcess(server).Kill,
                    cluster.GetAgentProcess(server).Freeze,
                    server.Host.Freeze,
                    server.Host.Thaw,
                ])();
                break;
            case 23:
                random.Pick<Action>([
                    () => server.UnmountDirectory(unreadable: false),
                    server.MountDirectory,
                    server.MountDirectory,
                ])();
                break;
        }
    }

    private static async Task ReinitializeAsync(SimPostgresAdapter adapter, SimPostgresServer source)
    {
        var discarded = await adapter
            .DiscardDataDirectoryAsync(DiscardReason.DivergedTimelines, SimPostgresFixture.NoCancellation)
            .ConfigureAwait(false);
        if (discarded.Succeeded)
        {
            await adapter
                .CreateReplicaAsync(new(SimPostgresFixture.ToUpstream(source)), SimPostgresFixture.NoCancellation)
                .ConfigureAwait(false);
        }
    }

    /// <summary>An agent that runs one job at a time. It ignores a new job while the previous one is running.</summary>
    private sealed class SingleJobAgent(SimProcess process, SimPostgresAdapter adapter)
    {
        private Task _job = Task.CompletedTask;

        public SimProcess Process => process;

        public SimPostgresAdapter Adapter => adapter;

        public void StartJobIfIdle(Func<SimPostgresAdapter, Task> job)
        {
            if (_job.IsCompleted)
            {
                Assert.False(_job.IsFaulted, _job.Exception?.ToString());
                _job = job(adapter);
            }
        }
    }
}
