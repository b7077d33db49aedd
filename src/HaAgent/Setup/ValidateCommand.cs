using HaAgent.Configuration.Local;
using HaAgent.Configuration.Rules;

namespace HaAgent.Setup;

/// <summary><c>--validate-config</c>: every problem and every warning on a line of its own, or nothing. It starts nothing and changes nothing.</summary>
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
            return Program.ExitConfiguration;
        }

        if (line.Print)
        {
            Console.Write(ConfigurationValidator.Print(local));
        }

        return 0;
    }
}
