using System.Globalization;
using System.Reflection;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Writes the summary of a batch of histories (seeded simulation runs) and the details of a failed history.
/// </summary>
internal static class SimReportWriter
{
    private const int MaxLogLines = 40;
    private const int MaxDecisionsPerNode = 5;

    public static void WriteSummary(HistoryBatch batch, TextWriter output)
    {
        output.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{batch.CompletedCount} histories, {batch.Simulated.TotalHours:0.0} simulated hours, "
                    + $"{batch.Events} events in {batch.Elapsed.TotalSeconds:0.0} s "
                    + $"({batch.Elapsed.TotalMilliseconds / Math.Max(1, batch.CompletedCount):0.0} ms each); "
                    + $"{batch.Failed.Count} with a violation"
            )
        );
    }

    /// <summary>Replays a failed seed and writes the part of its log that led to the violation.</summary>
    public static void WriteFailure(HistoryResult result, TextWriter output)
    {
        var lines = new Queue<string>();
        var decisions = new List<string>();
        var (replay, history) = HistoryResult.Run(result.Seed, prepared => prepared.World.Log.Listener = Collect);
        output.WriteLine();
        output.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"seed {result.Seed}, commit {GetBuildVersion()}")
        );
        output.WriteLine($"  cluster: {history.Cluster.Plan}");
        output.WriteLine($"  faults:  {history.Faults}");
        foreach (var violation in result.Violations)
        {
            output.WriteLine($"  VIOLATION {violation}");
        }

        if (replay.Hash != result.Hash)
        {
            output.WriteLine("  THE REPLAY DIFFERS: the run depends on something besides its seed");
        }

        output.WriteLine("  last lines:");
        foreach (var line in lines)
        {
            output.WriteLine($"    {line}");
        }

        foreach (var node in history.Cluster.Nodes)
        {
            WriteNode(node, decisions, output);
        }

        output.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"  replay:  ./build.sh sim --seed {result.Seed}")
        );

        void Collect(string line)
        {
            lines.Enqueue(line);
            if (lines.Count > MaxLogLines)
            {
                lines.Dequeue();
            }

            if (line.Contains("(rule ", StringComparison.Ordinal))
            {
                decisions.Add(line);
            }
        }
    }

    private static void WriteNode(SimNode node, List<string> decisions, TextWriter output)
    {
        var status = node.Agent?.StatusCache.Latest;
        output.WriteLine(
            $"  {node}: rule {status?.RuleId ?? "(no agent)"}; {status?.ReasonText}; server {node.ServerState}"
        );
        var nodeDecisions = decisions.FindAll(line => line.Contains($" {node} ", StringComparison.Ordinal));
        foreach (var decision in nodeDecisions.TakeLast(MaxDecisionsPerNode))
        {
            output.WriteLine($"    {decision}");
        }
    }

    private static string GetBuildVersion() =>
        Assembly
            .GetExecutingAssembly()
            .GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion
        ?? "unknown";
}
