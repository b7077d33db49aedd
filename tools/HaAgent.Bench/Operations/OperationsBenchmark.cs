using System.Globalization;
using HaAgent.Bench.Agents;
using HaAgent.Bench.Reporting;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Postgres;

namespace HaAgent.Bench.Operations;

/// <summary>Measures what clients notice of a rollout, an upgrade and a restore, each on a new cluster.</summary>
internal sealed class OperationsBenchmark(MeasuredAgent agent, CancellationToken cancellationToken)
{
    public async Task<BenchmarkReport> RunAsync(IReadOnlyList<OperationCase> cases)
    {
        List<string[]> rows =
        [
            ["Operation", "Scale", "Duration", "Failed transactions", "Longest wait", "Checks"],
        ];
        List<string> notes =
        [
            $"{agent.Name}, PostgreSQL {PostgresInstallation.Major}. Each cluster has three nodes with synchronous_mode, pgBackRest, {agent.Dcs.GetName()}, ttl=30 and loop_wait=10, all on one machine with {Environment.ProcessorCount} CPUs.",
            $"Each node has a PgBouncer with one pgbench client (TPC-B-like, with {PgbenchClients.ThinkTime.Milliseconds} ms between transactions). A wait is the time between two commits of a client.",
            "Each operation is one haagentctl command. The data is checked on every member.",
            .. cases.Select(operation => operation.Note).Distinct(),
        ];
        var hasFailedChecks = false;
        foreach (var operation in cases)
        {
            Console.WriteLine($"{operation.Name}, {agent.Name}");
            var result = await MeasureAsync(operation);
            var checks = result.Checks.Select(check => $"{check.Key} ({FormatOutcome(check.Value)})");
            rows.Add(FormatRow(operation, result));
            notes.Add($"Checks of {operation.Name}: {string.Join(", ", checks)}.");
            hasFailedChecks |= !result.HasPassed;
        }

        return new BenchmarkReport(rows, notes) { HasFailedChecks = hasFailedChecks };
    }

    private static string FormatOutcome(bool hasPassed) => hasPassed ? "passed" : "FAILED";

    private static string[] FormatRow(OperationCase operation, OperationResult result) =>
        [
            operation.Name,
            operation.Scale.ToString(CultureInfo.InvariantCulture),
            result.Duration.TotalSeconds.ToString("0.0 s", CultureInfo.InvariantCulture),
            result.FailedTransactions.ToString(CultureInfo.InvariantCulture),
            result.LongestWait.TotalSeconds.ToString("0.00 s", CultureInfo.InvariantCulture),
            FormatOutcome(result.HasPassed),
        ];

    private async Task<OperationResult> MeasureAsync(OperationCase operation)
    {
        var options = new OperationsOptions { UseSynchronousMode = true, CanUpgrade = operation.IsUpgrade };
        await using var cluster = await TestCluster.PrepareAsync(agent.ClusterOptions);
        await using var fixture = new OperationsFixture(cluster, options);
        try
        {
            await fixture.StartAsync(cancellationToken);
            await using var pgbench = await fixture.StartPgbenchAsync(operation.Scale);
            return await operation.RunAsync(new OperationRun(fixture, pgbench)).WaitAsync(cancellationToken);
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            await Console.Error.WriteLineAsync(cluster.FormatLogs());
            throw;
        }
    }
}
