using HaAgent.Configuration.Local;
using HaAgent.Configuration.Rules;
using HaAgent.Runtime;

namespace HaAgent.Setup;

/// <summary>Implements <c>--validate-config</c>. Prints one line per error or warning, and changes nothing.</summary>
internal static class ValidateCommand
{
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(CommandLine line)
    {
        var environment = ProcessEnvironment.Capture();
        var local = LocalConfiguration.Load(line.ConfigPath, environment);
        var lines = await ConfigurationValidator.ValidateAsync(
            local,
            environment.GetValueOrDefault("PATH") ?? "",
            line.IgnoreListenPort,
            CancellationToken.None
        );
        var rehearsal = await StartRehearsal.RunAsync(local, lines, line.IgnoreListenPort, CancellationToken.None);
        foreach (var text in lines.Concat(rehearsal.Problems).Concat(rehearsal.Warnings))
        {
            await Console.Error.WriteLineAsync(text);
        }

        if (lines.Length + rehearsal.Problems.Length > 0)
        {
            return ExitCodes.ConfigurationError;
        }

        if (line.Print)
        {
            Console.Write(ConfigurationValidator.Print(local));
        }

        return 0;
    }
}
