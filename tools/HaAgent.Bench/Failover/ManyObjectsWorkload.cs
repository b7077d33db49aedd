using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.Bench.Failover;

/// <summary>The standard workload on a server with many databases and logical slots.</summary>
internal sealed class ManyObjectsWorkload : Workload
{
    public static readonly ManyObjectsWorkload Instance = new();

    private const int Databases = 200;
    private const int Slots = 50;

    public override string Description =>
        $"Many objects: the standard load, and {Databases} databases, of which {Slots} have a permanent logical slot without a consumer.";

    public override JsonObject BuildParameters()
    {
        var parameters = base.BuildParameters();
        parameters["wal_level"] = "logical";
        parameters["max_replication_slots"] = Slots + 10;
        return parameters;
    }

    public override async Task CreateDataAsync(TestNode primary, IEnumerable<TestNode> replicas)
    {
        await base.CreateDataAsync(primary, replicas);
        var slots = new JsonObject();
        for (var number = 0; number < Databases; number++)
        {
            var name = $"tenant{number}";
            await primary.QueryAsync($"CREATE DATABASE {name}", StepTimeout);
            if (number < Slots)
            {
                slots[name] = new JsonObject
                {
                    ["type"] = "logical",
                    ["database"] = name,
                    ["plugin"] = "pgoutput",
                };
            }
        }

        await primary.Rest.PatchConfigAsync(new() { ["slots"] = slots });
        foreach (var replica in replicas)
        {
            await Eventually.HoldsAsync($"{replica.Name} has all slots", StepTimeout, async () =>
                await replica.QueryAsync($"SELECT count(plugin) = {Slots} FROM pg_replication_slots") == "t"
            );
        }
    }
}
