using System.Globalization;
using System.Reflection;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Running;

/// <summary>Writes the summary of a batch and the details of a failed history.</summary>
internal static class Report
{
    private const int Lines = 40;
    private const int DecisionsOfEach = 5;

    public static void Summary(Campaign campaign, TextWriter to)
    {
        to.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{campaign.Done} histories, {campaign.Simulated.TotalHours:0.0} simulated hours, "
                    + $"{campaign.Events} events in {campaign.Took.TotalSeconds:0.0} s "
                    + $"({campaign.Took.TotalMilliseconds / Math.Max(1, campaign.Done):0.0} ms each); "
                    + $"{campaign.Failed.Count} with a violation"
            )
        );
    }

    /// <summary>Replays a failed seed and writes the part of its log that led to the violation.</summary>
    public static void Failure(Outcome outcome, TextWriter to)
    {
        var lines = new Queue<string>();
        var decisions = new List<string>();
        var (again, history) = Outcome.Of(outcome.Seed, prepared => prepared.World.Journal.Listener = Collect);
        to.WriteLine();
        to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"seed {outcome.Seed}, commit {Commit()}"));
        to.WriteLine($"  cluster: {history.Cluster.Plan}");
        to.WriteLine($"  faults:  {history.Faults}");
        foreach (var violation in outcome.Violations)
        {
            to.WriteLine($"  VIOLATION {violation}");
        }

        if (again.Hash != outcome.Hash)
        {
            to.WriteLine("  THE REPLAY DIFFERS: the run depends on something besides its seed");
        }

        to.WriteLine("  last lines:");
        foreach (var line in lines)
        {
            to.WriteLine($"    {line}");
        }

        foreach (var node in history.Cluster.Nodes)
        {
            WriteNode(node, decisions, to);
        }

        to.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  replay:  ./build.sh sim --seed {outcome.Seed}"));

        void Collect(string line)
        {
            lines.Enqueue(line);
            if (lines.Count > Lines)
            {
                lines.Dequeue();
            }

            if (line.Contains("(rule ", StringComparison.Ordinal))
            {
                decisions.Add(line);
            }
        }
    }

    private static void WriteNode(SimNode node, List<string> decisions, TextWriter to)
    {
        var status = node.Agent?.Board.Latest;
        to.WriteLine(
            $"  {node}: rule {status?.RuleId ?? "(no agent)"}; {status?.ReasonText}; server {node.ServerState}"
        );
        var nodeDecisions = decisions.FindAll(line => line.Contains($" {node} ", StringComparison.Ordinal));
        foreach (var decision in nodeDecisions.TakeLast(DecisionsOfEach))
        {
            to.WriteLine($"    {decision}");
        }
    }

    private static string Commit() =>
        Assembly
            .GetExecutingAssembly()
            .GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion
        ?? "unknown";
}
