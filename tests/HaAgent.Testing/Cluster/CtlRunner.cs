using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>Runs <c>haagentctl</c> with a node's configuration file, as an operator on that host would who knows the superuser's password.</summary>
public sealed class CtlRunner(AgentConfiguration configuration, string configurationFile)
{
    private readonly Dictionary<string, string?> _environment = new()
    {
        ["PGPASSWORD"] = configuration.SuperuserPassword,
    };

    /// <summary>Runs a command; it may ask questions, which <paramref name="input"/> answers.</summary>
    /// <remarks>
    /// Linux may divide CPU time between sessions. In a session of its own, the command gets as much as each server.
    /// </remarks>
    public Task<CommandResult> RunAsync(IReadOnlyList<string> arguments, string input = "") =>
        Command.RunAsync(
            "setsid",
            [AgentBinaries.Ctl, "-c", configurationFile, .. arguments],
            TimeSpan.FromSeconds(60),
            input,
            _environment
        );

    /// <summary>Starts a command that will be talked to, or interrupted.</summary>
    public Conversation Start(params string[] arguments) =>
        Conversation.Start(AgentBinaries.Ctl, ["-c", configurationFile, .. arguments], _environment);
}
