using HaAgent.Model.Formats;
using HaAgent.Platform.Processes;

namespace HaAgent.HostSetup.Local;

/// <summary>Runs the programs of the host.</summary>
internal static class HostShell
{
    private static readonly ProcessRunner Runner = new(TimeProvider.System);

    /// <summary>Runs a command that must succeed, and returns its trimmed output.</summary>
    /// <exception cref="SetupException">The command has failed.</exception>
    public static async Task<string> RunAsync(string program, params string[] arguments)
    {
        var result = await TryAsync(new Command(program, arguments));
        return result.Succeeded
            ? result.Output.Trim()
            : throw new SetupException($"'{string.Join(' ', [program, .. arguments])}' failed: {result.ErrorSummary}");
    }

    public static async Task<bool> SucceedsAsync(string program, params string[] arguments) =>
        (await TryAsync(new Command(program, arguments))).Succeeded;

    /// <summary>Runs a command without the variables that would point it to another server or cluster.</summary>
    public static Task<ProcessResult> TryAsync(Command command, TimeSpan? timeout = null)
    {
        var isolated = command with
        {
            WorkingDirectory = "/",
            IsWithheld = name => name is not ("PATH" or "DOTNET_ROOT"),
        };
        return Runner.RunAsync(isolated, timeout ?? ProcessRunner.UntilStalled, CancellationToken.None);
    }

    /// <summary>Returns a command that runs as the user <c>postgres</c>.</summary>
    public static Command AsPostgres(params string[] commandLine) =>
        new("/sbin/runuser", ["--user", "postgres", "--", .. commandLine]);

    public static Task SystemctlAsync(params string[] arguments) => RunAsync("systemctl", arguments);

    /// <exception cref="SetupException">systemd has not responded.</exception>
    public static Task<string> ReadPropertyAsync(string unit, string property) =>
        RunAsync("systemctl", "show", $"--property={property}", "--value", unit);

    /// <summary>Returns whether a unit runs, or is being started or stopped.</summary>
    public static async Task<bool> IsActiveAsync(string unit) =>
        await ReadPropertyAsync(unit, "ActiveState") is not ("inactive" or "failed");

    /// <summary>Returns the last lines of a unit's log, for an error message.</summary>
    public static async Task<string> ReadLogAsync(string unit)
    {
        var log = await TryAsync(new Command("journalctl", ["--unit", unit, "--lines=10", "--output=cat", "--quiet"]));
        return $"\nThe end of 'journalctl -u {unit}':\n{log.Output.TrimEnd()}";
    }

    /// <summary>Lets systemd run a series of commands, so that it completes even if this process is killed.</summary>
    /// <exception cref="SetupException">A command has failed, and the remaining ones were skipped.</exception>
    public static async Task RunToCompletionAsync(params string[][] commands)
    {
        // systemd would expand a $ in its arguments, so the script is passed in the environment.
        var script = string.Join(
            '\n',
            commands.Select(command => string.Join(' ', command.Select(ShellArguments.Quote)))
        );
        string[] options = ["--quiet", "--wait", "--collect", $"--unit={HandoverUnit}", $"--setenv=SCRIPT={script}"];
        if (!await SucceedsAsync("systemd-run", [.. options, "sh", "-ec", "${SCRIPT}"]))
        {
            throw new SetupException($"A step of {HandoverUnit}.service has failed.{await ReadLogAsync(HandoverUnit)}");
        }
    }

    /// <summary>Waits for the commands of an earlier <see cref="RunToCompletionAsync"/>.</summary>
    public static Task WaitForHandoverAsync() =>
        Waiting.UntilAsync(
            async () => await IsActiveAsync(HandoverUnit) ? $"{HandoverUnit}.service is still running." : null,
            TimeSpan.FromHours(1)
        );

    private static string HandoverUnit => "haagent-handover";
}
