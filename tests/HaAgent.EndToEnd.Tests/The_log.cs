using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

public class The_log : ClusterTest
{
    [Fact]
    [Quick]
    public async Task Holds_up_and_ends_nothing_when_its_file_hangs_is_full_or_may_not_grow()
    {
        await PrepareAsync(new ClusterOptions { Nodes = 1, LoopWaitSeconds = 1 });

        // Opening a pipe that has no reader blocks, like a write to a hung disk.
        var hung = TempFolder.CreateIn(Node.Folder, "hung");
        Fifo.Create(Path.Combine(hung, "patroni.log"));
        Configure(hung);
        await Cluster.StartAgentsAsync();
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        await Eventually.HoldsAsync("dropped log records are counted", Patience, async () =>
            !(await Node.Rest.GetAsync("/metrics")).Body.Contains(
                "haagent_log_records_lost_total{scope=\"batman\",name=\"a\"} 0\n",
                StringComparison.Ordinal
            )
        );

        var full = TempFolder.CreateIn(Node.Folder, "full");
        var file = Path.Combine(full, "patroni.log");
        File.CreateSymbolicLink(file, "/dev/full");
        Configure(full);
        Assert.True(Node.Agent.Send(Signal.Hangup));
        await Eventually.HoldsAsync("the agent logs to standard error instead", Patience, () =>
            IsAHeartbeat(Node.LastLog(1))
        );
        Assert.Contains("No space left on device", Node.LastLog(1000), StringComparison.Ordinal);

        File.Delete(file);
        await Eventually.HoldsAsync("the agent logs to the file again", Patience, () =>
            File.Exists(file) && File.ReadLines(file).Any(IsAHeartbeat)
        );
        await Eventually.HoldsAsync("the log reports the dropped records", Patience, () =>
            File.ReadLines(file).Any(line => line.Contains("QueueHandler has lost", StringComparison.Ordinal))
        );

        // The kernel sends SIGXFSZ when a file reaches the size limit, and its default action terminates the process.
        // Match the program name, because the postmaster's command line may also contain "haagent" in a path.
        var processes = LinuxProcesses
            .WorkingBelow(Node.Folder)
            .Where(p => p.ProgramName is "haagent" or "haagent-guard")
            .ToList();
        Assert.Equal(2, processes.Count); // the agent and its lease guard
        Assert.All(processes, process => Assert.True(LinuxProcesses.Send(process.Pid, Signal.FileTooLarge)));
        var lines = File.ReadLines(file).Count();
        await Eventually.HoldsAsync("the agent keeps logging", Patience, () =>
            File.ReadLines(file).Skip(lines).Any(IsAHeartbeat)
        );
        Assert.All(processes, process => Assert.True(LinuxProcesses.IsAlive(process.Pid), process.Title));

        Assert.Equal("", writer.Disturbance);
        await AssertNothingLostAsync(writer, Node);
    }

    private AgentProcess Node => Cluster.Nodes[0];

    private void Configure(string folder) =>
        Node.WriteConfiguration(
            Node.Configuration with
            {
                MoreLocal = new JsonObject
                {
                    ["log"] = new JsonObject
                    {
                        ["type"] = "json",
                        ["dir"] = folder,
                        ["max_queue_size"] = 5,
                    },
                },
            }
        );

    private static bool IsAHeartbeat(string line) =>
        line is ['{', .., '}']
        && JsonNode.Parse(line) is { } json
        && (string?)json["rule_id"] == "P90"
        && (string?)json["reason_id"] == "Steady"
        && (int?)json["event_id"] == 1001
        && (string?)json["message"] == "no action. I am (a), the leader with the lock";
}
