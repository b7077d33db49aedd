using HaAgent.Configuration.Local;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Options;
using HaAgent.Model.Settings;
using HaAgent.Registration;
using HaAgent.Setup.Validation;

namespace HaAgent.Setup;

/// <summary>Implements <c>--validate-config</c>. Prints one line per error or warning, and changes nothing.</summary>
internal static class ValidateCommand
{
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(AgentArguments arguments)
    {
        var environment = ProcessEnvironment.Capture();
        var local = LocalConfiguration.Load(arguments.ConfigPath, environment, AgentSchema.Local);
        var validation = new ValidationContext(local, arguments.IgnoreListenPort, CancellationToken.None);
        await ConfigurationValidator.ValidateAsync(validation, environment.GetValueOrDefault("PATH") ?? "");
        if (await StartupDryRun.RunAsync(validation) is { } dcs)
        {
            await RunningDcsCheck.RunAsync(validation, dcs, BoottimeTimeProvider.Instance);
        }

        foreach (var text in validation.Problems.Concat(validation.Warnings))
        {
            await Console.Error.WriteLineAsync(text);
        }

        // A member starts despite its mistakes, so the operator needs to see what it uses.
        if (validation.Problems.Count > local.Mistakes.Length)
        {
            if (LooksLikePoolerHost(local))
            {
                await Console.Error.WriteLineAsync(
                    "hint: this file has no postgresql section. If it is for a pooler host, add the option --follow-leader"
                );
            }

            return ExitCodes.ConfigurationError;
        }

        // The stages above find several errors at once. Finish with the same checks as a start, so that a start does
        // not refuse a configuration that has passed the validation.
        try
        {
            _ = await StartupCheck.RunAsync(local, CancellationToken.None);
        }
        catch (ConfigurationException e)
            when (arguments.IgnoreListenPort && e.Setting is "restapi.listen" or "postgresql.listen")
        {
            // The option -i accepts ports that are in use.
        }

        if (arguments.PrintConfig)
        {
            Console.Write(ConfigurationValidator.ToYaml(local));
        }

        return local.Mistakes.IsEmpty ? 0 : ExitCodes.ConfigurationError;
    }

    private static bool LooksLikePoolerHost(LocalConfiguration local) =>
        local.GetNode("haagent.pgbouncer.databases_file") is not null
        && local.GetSection("postgresql") is null or { Count: 0 };
}
