using HaAgent.Testing.Cluster;
using HaAgent.Testing.Patroni;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Agents;

/// <summary>One of the agents that a benchmark compares: HaAgent or Patroni.</summary>
/// <param name="Name">The product name and version.</param>
/// <param name="Program">The path of <c>patroni</c>, or null for HaAgent.</param>
/// <param name="Ctl">The path of the command-line tool.</param>
internal sealed record MeasuredAgent(string Name, string? Program, string Ctl)
{
    public bool IsPatroni => Program is not null;

    /// <summary>The options of a three-node cluster of this agent, with Patroni's default timing settings.</summary>
    public ClusterOptions ClusterOptions =>
        new()
        {
            Scope = "bench",
            UseWitness = false,
            AgentProgram = Program,
            Password = PatroniInstallation.SuperuserPassword,
            TtlSeconds = 30,
            LoopWaitSeconds = 10,
            RetryTimeoutSeconds = 10,
        };

    public static async Task<MeasuredAgent> FindHaAgentAsync() =>
        new(await ReadVersionAsync(AgentBinaries.Agent), Program: null, AgentBinaries.Ctl);

    /// <summary>Returns the newest Patroni, or prints the reason and returns null if it is unavailable.</summary>
    public static async Task<MeasuredAgent?> FindPatroniAsync()
    {
        try
        {
            var patroni = await PatroniInstallation.GetAsync(PatroniRelease.Newest);
            var version = await ReadVersionAsync(patroni.Agent);
            return new(version.Replace("patroni", "Patroni", StringComparison.Ordinal), patroni.Agent, patroni.Ctl);
        }
        catch (PatroniUnavailableException e)
        {
            Console.WriteLine($"Skipping Patroni: {e.Message}");
            return null;
        }
    }

    /// <summary>Returns what the program prints for <c>--version</c>.</summary>
    private static async Task<string> ReadVersionAsync(string program) =>
        (await CommandRunner.RunAsync(program, ["--version"], TimeSpan.FromMinutes(1))).EnsureSuccess().Out.Trim();
}
