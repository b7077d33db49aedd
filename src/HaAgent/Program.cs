using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Rules;
using HaAgent.Core.Settings;
using HaAgent.Guard;
using HaAgent.Logging;
using HaAgent.Postgres;
using HaAgent.Runtime;
using HaAgent.Setup;

namespace HaAgent;

internal static class Program
{
    private static readonly TimeSpan LogPatience = TimeSpan.FromSeconds(2);

    private static async Task<int> Main(string[] words)
    {
        if (words is ["guard", var wordFile])
        {
            return GuardCommand.Run(wordFile);
        }

        FileSizeLimit.Survive();
        if (CommandLine.Parse(words, out var error) is not { } line)
        {
            await Console.Error.WriteLineAsync(CommandLine.Usage + "\nhaagent: error: " + error);
            return ExitCodes.UsageError;
        }

        switch (line.Action)
        {
            case CommandLine.Mode.Version:
                Console.WriteLine($"haagent {ProductVersion.Own}");
                return 0;
            case CommandLine.Mode.Help:
                Console.WriteLine(CommandLine.Usage);
                return 0;
        }

        try
        {
            return line.Action switch
            {
                CommandLine.Mode.Validate => await ValidateCommand.RunAsync(line),
                CommandLine.Mode.Generate or CommandLine.Mode.GenerateSample => await GenerateCommand.RunAsync(line),
                _ => await RunAsync(line),
            };
        }
        catch (ConfigurationException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            await RestartPause.WaitAsync();
            return ExitCodes.ConfigurationError;
        }
    }

    private static async Task<int> RunAsync(CommandLine line)
    {
        var environment = ProcessEnvironment.Capture();
        var local = LocalConfiguration.Load(line.ConfigPath, environment);
        var notices = await StartupCheck.RunAsync(local, CancellationToken.None);
        var options = AgentOptions.Load(local, environment);
        var problems = await PostgresPreflight.CheckAsync(
            options.Postgres,
            options.Bootstrap.Dcs,
            BoottimeTimeProvider.Instance,
            CancellationToken.None
        );
        if (problems is [{ } first, ..])
        {
            throw first;
        }

        foreach (var variable in local.RecognisedVariables)
        {
            // Some of these variables hold secrets, which child processes must not inherit.
            Environment.SetEnvironmentVariable(variable, null);
        }

        using var log = new AgentLog(options.Log, BoottimeTimeProvider.Instance);
        foreach (var notice in notices)
        {
            HostLog.Notice(log.CreateLogger("HaAgent.Configuration"), notice);
        }

        try
        {
            int code;
            await using (var host = await AgentHost.OpenAsync(options, log))
            {
                code = await AgentService.RunAsync(host, log);
            }

            if (code == ExitCodes.ConfigurationError)
            {
                await RestartPause.WaitAsync();
            }

            return log.Close(LogPatience) || code != 0 ? code : ExitCodes.LogIncomplete;
        }
        catch (ConfigurationException e) when (options.Log.IsJson || options.Log.Directory is not null)
        {
            // Main prints the error to standard error. Record it in the log file or the JSON log as well.
            HostLog.Refused(log.CreateLogger("HaAgent.Host"), e.Message);
            throw;
        }
    }
}
