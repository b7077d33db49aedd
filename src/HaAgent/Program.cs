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
    internal const int ExitConfiguration = 1;

    private const int ExitUsage = 2;
    private const int ExitLogFull = 5;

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
            return ExitUsage;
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
            return ExitConfiguration;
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
            // Some are secrets. No child process may inherit what only the agent needs.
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

            if (code == ExitConfiguration)
            {
                await RestartPause.WaitAsync();
            }

            return log.Close(LogPatience) || code != 0 ? code : ExitLogFull;
        }
        catch (ConfigurationException e) when (options.Log.IsJson || options.Log.Directory is not null)
        {
            // The sentence is on standard error for the user who started it. This one is for the log.
            HostLog.Refused(log.CreateLogger("HaAgent.Host"), e.Message);
            throw;
        }
    }
}
