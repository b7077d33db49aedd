using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests.Operations;

/// <summary>Kills the executing agent or its host in each step, while the invariants are checked.</summary>
[Trait("Tier", "Slow")]
public class OperationFaultTests
{
    private const int RolloutSteps = 6;
    private const int DrainSteps = 2;

    public static MatrixTheoryData<OperationKind, bool, bool> Cases =>
        new([OperationKind.Rollout, OperationKind.Drain], [false, true], [false, true]);

    [Theory]
    [MemberData(nameof(Cases))]
    public void Finishes_WhenItsExecutorIsKilled(OperationKind kind, bool killsHost, bool hasConsul)
    {
        var faults =
            from step in Enumerable.Range(0, kind == OperationKind.Rollout ? RolloutSteps : DrainSteps)
            from seconds in new[] { 0, 0.4, 1.5, 2.5 }
            select (Step: step, Seconds: seconds);
        Assert.All(faults, (fault, seed) =>
        {
            var run = new OperationRun((ulong)seed, new ClusterPlan { SyncMode = "on", HasConsul = hasConsul });
            var leader = run.Start(kind);
            run.KillExecutor(fault.Step, TimeSpan.FromSeconds(fault.Seconds), killsHost);
            run.Finish();
            if (kind == OperationKind.Rollout)
            {
                Assert.All(run.Cluster.Nodes, node => Assert.NotEqual(node.OutdatedPid, GetPid(node)));
                return;
            }

            var status = leader.Agent!.StatusCache.Latest!;
            Assert.True(status.Settings.Tags is { NoFailover: true, NoLoadBalance: true });
            Assert.NotEqual(leader.Name, run.Cluster.Leader);
            Assert.DoesNotContain(leader.Name, status.Cluster!.Sync.Voters);
        });
    }

    private static int? GetPid(SimNode node) =>
        (node.Agent?.StatusCache.Latest?.Postgres.Process as ServerProcess.Running)?.Pid;

    private sealed class OperationRun
    {
        private readonly InvariantMonitor _monitor;

        public OperationRun(ulong seed, ClusterPlan plan)
        {
            Cluster = new(new SimWorld(seed), plan);
            _monitor = new(Cluster);
        }

        public SimCluster Cluster { get; }

        private ClusterOperation? Operation =>
            JsonInput
                .Deserialize(
                    Cluster.Etcd.Find(SimCluster.Prefix + "haagent/operation")?.Value ?? "null",
                    OperationJson.Default.OperationRecord
                )
                ?.Last;

        /// <returns>The leader at the start.</returns>
        public SimNode Start(OperationKind kind)
        {
            Cluster.Start();
            _monitor.Start();
            _monitor.Availability.LastFaultAt = TimeSpan.MaxValue / 2;
            RunFor(TimeSpan.FromSeconds(60));
            foreach (var node in Cluster.Nodes)
            {
                node.OutdatedPid = GetPid(node);
            }

            var leader = Cluster.LeaderNode!;
            leader.Agent!.StartOperation(new(kind, leader.Name, DrainSeconds: 1));
            return leader;
        }

        public void KillExecutor(int step, TimeSpan delay, bool killsHost)
        {
            RunUntil(() => Operation is { Current: not null } operation && operation.Finished.Length == step);
            var node = Cluster.Find(Operation!.Current!.Member)!;
            RunFor(delay);
            if (killsHost)
            {
                Cluster.PowerOff(node);
                RunFor(TimeSpan.FromSeconds(70));
                Cluster.PowerOn(node);
            }
            else
            {
                node.KillAgent(stayDown: false);
            }
        }

        public void Finish()
        {
            RunUntil(() => Operation is { IsRunning: false });
            Assert.True(Operation!.State == OperationState.Succeeded, Operation.Describe());
            RunFor(TimeSpan.FromSeconds(20));
            RunUntil(() => Cluster.IsHealthy);
            _monitor.Finish();
            Assert.Empty(Cluster.Violations.All);
        }

        private void RunUntil(Func<bool> condition)
        {
            var deadline = Cluster.World.Time.Now + TimeSpan.FromMinutes(6);
            while (!condition())
            {
                Assert.True(Cluster.World.Time.Now < deadline, $"Timed out: {Operation?.Describe()}");
                RunFor(TimeSpan.FromMilliseconds(20));
            }
        }

        private void RunFor(TimeSpan duration)
        {
            var until = Cluster.World.Time.Now + duration;
            while (Cluster.World.Time.RunNext(until))
            {
                Assert.Empty(Cluster.Violations.All);
            }
        }
    }
}
