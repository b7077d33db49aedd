using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Looks up each observed violation in <see cref="Excuses"/>, and fails the run if none applies.</summary>
internal sealed class InvariantJudge(SimCluster cluster, GroundTruth truth)
{
    private readonly HashSet<Excuse> _used = [];

    /// <summary>The excuses that this run may use. A scenario allows only those that it names.</summary>
    public HashSet<Excuse> Allowed { get; } = [.. Excuses.All];

    public void Report(Breach breach)
    {
        if (TryExcuse(breach))
        {
            return;
        }

        var hint = FindExcuses(breach).FirstOrDefault() is { } excuse ? $" (needs \"excuse {excuse.Name}\")" : "";
        cluster.Violations.Add(breach.Invariant, breach.Message + hint);
    }

    /// <summary>Returns whether an excuse applies, and counts that excuse once per run.</summary>
    public bool TryExcuse(Breach breach)
    {
        if (FindExcuses(breach).FirstOrDefault(Allowed.Contains) is not { } excuse)
        {
            return false;
        }

        if (_used.Add(excuse))
        {
            cluster.World.Count(excuse.Counter);
            cluster.World.Log.Write("EXCUSED", $"{excuse.Name}: {breach.Invariant}: {breach.Message}");
        }

        return true;
    }

    /// <summary>Returns whether an excuse applies that this run has already used.</summary>
    public bool IsAlreadyExcused(Breach breach) => FindExcuses(breach).Any(_used.Contains);

    private IEnumerable<Excuse> FindExcuses(Breach breach) =>
        Excuses.All.Where(excuse => excuse.Symptoms.Contains(breach.Symptom) && excuse.Applies(truth, breach));
}
