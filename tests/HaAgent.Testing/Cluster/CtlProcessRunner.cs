using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>
/// Runs <c>haagentctl</c> with the configuration file of a node and with the superuser's password in <c>PGPASSWORD</c>.
/// </summary>
public sealed class CtlProcessRunner(AgentConfiguration configuration, string configurationFile)
{
    private readonly Dictionary<string, string?> _environment = new()
    {
        ["PGPASSWORD"] = configuration.SuperuserPassword,
    };

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Runs a command to completion.</summary>
    /// <param name="input">The answers to the command's prompts.</param>
    /// <remarks>
    /// The command runs in its own session. Linux may divide CPU time between sessions, and this way the command gets
    /// as large a share as each server.
    /// </remarks>
    public Task<CommandResult> RunAsync(IReadOnlyList<string> arguments, string input = "") =>
        CommandRunner.RunAsync(
            "setsid",
            [AgentBinaries.Ctl, "-c", configurationFile, .. arguments],
            Timeout,
            input,
            _environment
        );

    /// <summary>Starts a command, so that the test can answer its prompts or interrupt it.</summary>
    public InteractiveCommand Start(params string[] arguments) =>
        InteractiveCommand.Start(AgentBinaries.Ctl, ["-c", configurationFile, .. arguments], _environment);
}
