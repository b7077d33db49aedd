using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

public class A_primary_that_does_not_start_again : ClusterTest
{
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>PostgreSQL refuses to start if its data directory has this mode.</summary>
    private const UnixFileMode Everybody = (UnixFileMode)0b111_111_111;

    [Fact]
    public async Task Lets_another_lead_after_a_crash_and_after_a_switchover_that_failed()
    {
        var first = await StartAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 1,
                MoreDcs = new() { ["primary_stop_timeout"] = 2 },
            }
        );
        await Cluster.RequireOneReplicaAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);

        File.SetUnixFileMode(first.DataDirectory, Everybody);
        first.KillPostgres();
        var second = await Cluster.WaitForLeaderAsync(Patience, otherThan: first);
        File.SetUnixFileMode(first.DataDirectory, Owner);
        await Cluster.WaitForReplicasAsync(2, Patience);
        await writer.NextAcknowledgementAsync(Soon);

        File.SetUnixFileMode(second.DataDirectory, Everybody);
        await using var stuck = await second.ConnectAsync();

        // The suspended backend blocks the shutdown. The agent aborts the switchover and tries to restart the primary.
        LinuxProcesses.Send(stuck.ProcessID, Signal.Stop);
        var answer = second.Rest.PostAsync("/switchover", new() { ["leader"] = second.Name });
        await Cluster.WaitForLeaderAsync(Patience, otherThan: second);
        await answer;
        File.SetUnixFileMode(second.DataDirectory, Owner);
        await Cluster.WaitForReplicasAsync(2, Patience);
        await AssertNothingLostAsync(writer, Cluster.Nodes);
        await AssertOneWriterAtMostAsync();
    }
}
