using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Bench.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.Bench.Clients;

/// <summary>The measurement of one path with one agent, and the steps that the paths share.</summary>
internal sealed record ClientRun(MeasuredAgent Agent, int Rounds, CancellationToken CancellationToken)
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);
    public static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Makes Patroni run a shell script when the node's server starts, stops or changes its role.</summary>
    /// <param name="onPrimary">The commands for a server that has become the primary.</param>
    /// <param name="otherwise">The commands for all other events.</param>
    public static void AddCallback(TestNode node, string onPrimary, string otherwise = ":")
    {
        var script = Path.Join(node.RootDirectory, "callback.sh");
        File.WriteAllText(
            script,
            $"case $1:$2 in\non_stop:*) {otherwise} ;;\n*:primary | *:master) {onPrimary} ;;\n*) {otherwise} ;;\nesac\n"
        );
        ServiceUser.TakeOwnership(script);
        var callbacks = new JsonObject
        {
            ["on_start"] = $"/bin/sh {script}",
            ["on_stop"] = $"/bin/sh {script}",
            ["on_role_change"] = $"/bin/sh {script}",
        };
        var overrides = node.Configuration.LocalOverrides.DeepClone().AsObject();
        (overrides["postgresql"] ??= new JsonObject())["callbacks"] = callbacks;
        node.WriteConfiguration(node.Configuration with { LocalOverrides = overrides });
    }

    /// <summary>Switches over <see cref="Rounds"/> times while the writer is running.</summary>
    /// <param name="prepareAsync">Waits until the given round can begin.</param>
    public async Task<ClientResult> MeasureAsync(TestCluster cluster, WriterClient writer, Func<int, Task> prepareAsync)
    {
        var gaps = new List<double>();
        for (var round = 0; round < Rounds; round++)
        {
            await prepareAsync(round).WaitAsync(CancellationToken);
            await writer.WaitForCommitAsync(WaitTimeout).WaitAsync(CancellationToken);
            var startedAt = TimeProvider.System.GetTimestamp();
            await cluster.SwitchOverAsync(WaitTimeout, CancellationToken);

            // A second interruption may follow, for example while a proxy uses both the old and the new primary.
            await writer.WaitForRowsAsync(50, WaitTimeout).WaitAsync(CancellationToken);
            await cluster.WaitForReplicasAsync(cluster.Nodes.Count - 1, WaitTimeout, CancellationToken);
            await writer.WaitForCommitAsync(WaitTimeout).WaitAsync(CancellationToken);
            gaps.Add(writer.GetLongestInterruption(startedAt).Duration.TotalSeconds);
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  round {round + 1}: {gaps[^1]:0.000} s"));
        }

        return new ClientResult(gaps, writer.FailureCount, writer.ReadOnlyFailureCount);
    }
}
