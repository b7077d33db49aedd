using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Harness;

/// <summary>
/// Tests the test harness itself. In particular, the witness, a client that writes to every server, must detect split
/// brain, because the other tests rely on it.
/// </summary>
public class TestHarnessTests
{
    [Fact]
    public void WitnessAcceptsConsecutiveWriters() =>
        Assert.Empty(
            WriterWitness.FindViolations([
                Write("a", 1, 10, 20),
                Write("a", 1, 30, 40),
                Write("b", 2, 35, 60),
                Write("b", 2, 70, 80),
            ])
        );

    [Fact]
    public void WitnessDetectsWriteOnOldTimeline_AfterSuccessorHasWritten() =>
        Assert.Single(
            WriterWitness.FindViolations([Write("a", 1, 10, 20), Write("b", 2, 30, 40), Write("a", 1, 50, 60)])
        );

    [Fact]
    public void WitnessDetectsTwoWritersOnOneTimeline() =>
        Assert.Single(WriterWitness.FindViolations([Write("a", 1, 10, 20), Write("b", 1, 30, 40)]));

    [Fact]
    public void TimeWithTwoWritersCountsOnlyTheOverlap()
    {
        // Both write from second 2 to second 3. Node a is down while b writes from second 3 to second 5.
        (string Node, long Second)[] writes =
        [
            ("a", 1),
            ("a", 2),
            ("b", 2),
            ("a", 3),
            ("b", 3),
            ("b", 4),
            ("b", 5),
            ("a", 6),
        ];
        var second = TimeProvider.System.TimestampFrequency;

        var time = WriterWitness.MeasureTimeWithTwoWriters([
            .. writes.Select(w => Write(w.Node, 1, 0, w.Second * second)),
        ]);

        Assert.Equal(TimeSpan.FromSeconds(1), time);
    }

    [Fact]
    public void LeasesDistinctFreePorts()
    {
        var ports = Enumerable.Range(0, 20).Select(_ => Ports.Lease()).ToArray();
        Assert.Equal(ports.Length, ports.Distinct().Count());
        Assert.All(ports, port => Assert.True(Ports.IsFree(port)));
        Array.ForEach(ports, Ports.Release);
    }

    [Fact]
    public void LeasesAnotherPort_WhenPreferredPortIsInUse()
    {
        using var listener = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        listener.Start();
        var taken = ((System.Net.IPEndPoint)listener.LocalEndpoint).Port;
        var leased = Ports.Lease(taken);
        Assert.NotEqual(taken, leased);
        Ports.Release(leased);
    }

    [Fact]
    public async Task KillsGrandchildren_WhenSessionIsKilled()
    {
        using var directory = TempDirectory.Create("t", withSpace: true);
        await using var child = ChildProcess.Start(
            new ChildProcessSpec("/bin/sh", ["-c", "sleep 1000 & echo \"$1\"; wait", "sh", "it's \"quoted\" $HOME"])
            {
                LogFile = directory.GetFilePath("out.log"),
                WorkingDirectory = directory.Path,
            }
        );
        await Eventually.HoldsAsync("the child has printed its argument", TimeSpan.FromSeconds(5), () =>
            child.ReadOutputTail() == "it's \"quoted\" $HOME"
        );
        Assert.Equal(2, LinuxProcesses.FindByWorkingDirectory(directory.Path).Count);

        child.Freeze();
        await Eventually.HoldsAsync("every process of the session is suspended", TimeSpan.FromSeconds(5), () =>
            LinuxProcesses.FindBySession(child.Pid).All(p => p.State == 'T')
        );
        await child.KillSessionAsync();
        Assert.Empty(LinuxProcesses.FindByWorkingDirectory(directory.Path));
        Assert.Equal(137, child.ExitCode);
    }

    [Fact]
    public async Task EtcdClusterSurvivesLossOfItsLeader()
    {
        await using var etcd = await EtcdServers.StartAsync(new EtcdSetup { Members = 3 });
        await (await etcd.GetLeaderAsync()).KillAsync();
        await Eventually.HoldsAsync("a linearizable read succeeds", TimeSpan.FromSeconds(15), async () =>
            await etcd.ReadAsync("/nothing") is null
        );
        etcd.StartAll();
        await etcd.WaitUntilHealthyAsync();
    }

    [Fact]
    public async Task TimeoutMessageContainsTheDescription()
    {
        var exception = await Assert.ThrowsAsync<TimeoutException>(() =>
            Eventually.HoldsAsync("the impossible happens", TimeSpan.FromMilliseconds(50), () => false)
        );
        Assert.Contains("the impossible happens", exception.Message, StringComparison.Ordinal);
    }

    private static WitnessedWrite Write(string node, int timeline, long sent, long acknowledged) =>
        new(node, timeline, sent, acknowledged);
}
