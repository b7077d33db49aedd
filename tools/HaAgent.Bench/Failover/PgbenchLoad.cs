using System.Globalization;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Failover;

/// <summary>The load under which the primary crashes.</summary>
internal static class PgbenchLoad
{
    public const string SharedBuffers = "512MB";
    public const string Scale = "30";
    public const string Clients = "8";
    public const int Seconds = 15;

    /// <summary>Creates and fills the pgbench tables.</summary>
    public static Task InitializeAsync(TestNode primary) =>
        RunAsync(primary, "pgbench", ["--initialize", "--quiet", "--scale", Scale]);

    /// <summary>Runs a checkpoint, which may outlast the timeout of <see cref="TestNode.QueryAsync"/>.</summary>
    public static Task CheckpointAsync(TestNode node) => RunAsync(node, "psql", ["--command", "CHECKPOINT"]);

    /// <summary>Starts pgbench, and returns the process after it has run for <see cref="Seconds"/>.</summary>
    /// <exception cref="InvalidOperationException">pgbench has exited.</exception>
    public static async Task<ChildProcess> StartAndWaitAsync(TestNode primary, CancellationToken cancellationToken)
    {
        var spec = new ChildProcessSpec(
            GetProgram(primary, "pgbench"),
            ["--no-vacuum", "--client", Clients, "--time", "600"]
        )
        {
            LogFile = Path.Combine(primary.RootDirectory, "pgbench.log"),
            Environment = BuildEnvironment(primary),
        };
        var pgbench = ChildProcess.Start(spec);
        try
        {
            await Task.Delay(TimeSpan.FromSeconds(Seconds), cancellationToken);
            return pgbench.HasExited
                ? throw new InvalidOperationException($"pgbench has exited.\n{pgbench.ReadOutputTail()}")
                : pgbench;
        }
        catch
        {
            await pgbench.DisposeAsync();
            throw;
        }
    }

    private static async Task RunAsync(TestNode node, string program, string[] arguments) =>
        (
            await CommandRunner.RunAsync(
                GetProgram(node, program),
                arguments,
                TimeSpan.FromMinutes(10),
                environment: BuildEnvironment(node)
            )
        ).EnsureSuccess();

    private static string GetProgram(TestNode node, string name) => Path.Combine(node.Configuration.BinDirectory, name);

    private static Dictionary<string, string?> BuildEnvironment(TestNode node) =>
        new()
        {
            ["PGHOST"] = node.Configuration.Address,
            ["PGPORT"] = node.Configuration.PostgresPort.ToString(CultureInfo.InvariantCulture),
            ["PGUSER"] = AgentConfiguration.Superuser,
            ["PGPASSWORD"] = node.Configuration.SuperuserPassword,
            ["PGDATABASE"] = "postgres",
        };
}
