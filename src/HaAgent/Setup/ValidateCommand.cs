using HaAgent.Configuration.Local;
using HaAgent.Model.Settings;
using HaAgent.Platform;
using HaAgent.ProcessOptions;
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
        var errors = await ConfigurationValidator.ValidateAsync(
            local,
            environment.GetValueOrDefault("PATH") ?? "",
            arguments.IgnoreListenPort,
            CancellationToken.None
        );
        var dryRun = await StartupDryRun.RunAsync(local, errors, arguments.IgnoreListenPort, CancellationToken.None);
        var warnings = dryRun.Warnings;
        if (dryRun.Dcs is { } dcs)
        {
            var check = await RunningDcsCheck.RunAsync(
                dcs,
                local,
                BoottimeTimeProvider.Instance,
                CancellationToken.None
            );
            var newErrors = check.Errors.Where(error => !ConfigurationValidator.IsReported(errors, error)).ToList();
            errors = errors.AddRange(newErrors.Select(error => error.Message));
            warnings = warnings.AddRange(check.Warnings.Select(warning => "warning: " + warning));
        }

        foreach (var text in errors.Concat(dryRun.Problems).Concat(warnings))
        {
            await Console.Error.WriteLineAsync(text);
        }

        if (errors.Length + dryRun.Problems.Length > 0)
        {
            if (
                local.GetNode("haagent.pgbouncer.databases_file") is not null
                && local.GetSection("postgresql") is null or { Count: 0 }
            )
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

        return 0;
    }
}
