using System.Diagnostics;
using HaAgent.Configuration.Local;
using HaAgent.Dcs.Contracts;
using HaAgent.Features.Routing.PgBouncer;
using HaAgent.Guard;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Logging;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.SelfRestart;
using HaAgent.Hosting.Settings;
using HaAgent.Hosting.Systemd;
using HaAgent.HostSetup;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using HaAgent.Postgres.Configuration.Preflight;
using HaAgent.Registration;
using HaAgent.Setup;
using HaAgent.Setup.Validation;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent;

/// <summary>The entry point of <c>haagent</c>, which runs the command that the arguments select.</summary>
internal static class Program
{
    private static readonly TimeSpan LogCloseTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan DcsCheckTimeout = TimeSpan.FromSeconds(10);

    private static async Task<int> Main(string[] args)
    {
        if (args is ["guard", var recordPath])
        {
            return GuardCommand.Run(recordPath);
        }

        InheritedSignals.Reset();
        NetworkCapabilities.StopInheritance();
        ProcessEnvironment.InitializeConsole();
        if (args is [InPlaceRestart.CheckCommand, .. var agentArguments])
        {
            return await CheckStartAsync(agentArguments);
        }

        InheritedSignals.SurviveFailedWrites();
        if (args is [var command, ..] && SetupCommandLine.IsCommand(command))
        {
            return await SetupCommandLine.RunAsync(args);
        }

        if (AgentArguments.Parse(args, out var error) is not { } arguments)
        {
            await Console.Error.WriteLineAsync(AgentArguments.Usage + "\nhaagent: error: " + error);
            return ExitCodes.UsageError;
        }

        switch (arguments.Command)
        {
            case AgentArguments.AgentCommand.Version:
                Console.WriteLine(DescribeVersion());
                return 0;
            case AgentArguments.AgentCommand.Help:
                Console.WriteLine(AgentArguments.Usage);
                return 0;
        }

        try
        {
            return arguments.Command switch
            {
                AgentArguments.AgentCommand.Run when arguments.FollowsLeader => await FollowLeaderCommand.RunAsync(
                    arguments.ConfigPath,
                    AgentSchema.Local
                ),
                AgentArguments.AgentCommand.Validate when arguments.FollowsLeader =>
                    await FollowLeaderCommand.ValidateAsync(arguments.ConfigPath, AgentSchema.Local),
                AgentArguments.AgentCommand.Validate => await ValidateCommand.RunAsync(arguments),
                AgentArguments.AgentCommand.Generate or AgentArguments.AgentCommand.GenerateSample =>
                    await GenerateCommand.RunAsync(arguments),
                AgentArguments.AgentCommand.ShowTuning => ShowTuningCommand.Run(arguments),
                AgentArguments.AgentCommand.Run => RunAgent(arguments),
                _ => throw new UnreachableException(),
            };
        }
        catch (ConfigurationException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            await RestartDelay.WaitAsync();
            return ExitCodes.ConfigurationError;
        }
    }

    /// <summary>Scripts that call the agent as <c>patroni</c> expect a version number of Patroni.</summary>
    private static string DescribeVersion() =>
        Path.GetFileName(ProcessEnvironment.ReadInvokedPath()) == "patroni"
            ? $"patroni {ProductVersion.Patroni}"
            : $"haagent {ProductVersion.Current}";

    /// <summary>Checks whether an agent could start with these arguments, while another agent is running.</summary>
    private static async Task<int> CheckStartAsync(string[] args)
    {
        try
        {
            var arguments = AgentArguments.Parse(args, out var error) ?? throw new ConfigurationException(error);

            // Refuse the restart on any problem, because the running agent can continue.
            var (options, _) = await LoadOptionsAsync(arguments, mayAdoptServer: false);
            await CheckDcsAccessAsync(options.Dcs, new SettingsSource(options, NullLogger.Instance).Current);
            return 0;
        }
        catch (ConfigurationException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return ExitCodes.ConfigurationError;
        }
    }

    /// <summary>
    /// The running agent keeps its old credentials and certificates while the DCS rejects those in the files. A new
    /// agent has only the files, and could then not renew the lease.
    /// </summary>
    /// <exception cref="ConfigurationException">The DCS refuses the access, or does not respond.</exception>
    private static async Task CheckDcsAccessAsync(IDcsBackend backend, HaSettings settings)
    {
        var timing = new Timing(settings.Ttl, settings.LoopWait, DcsCheckTimeout);
        var clock = BoottimeTimeProvider.Instance;
        await using var dcs = backend.Start(timing, clock, new Random(), NullLogger.Instance);
        if (await dcs.FindAccessProblemAsync(DcsCheckTimeout, CancellationToken.None) is { } problem)
        {
            throw new ConfigurationException(problem);
        }
    }

    /// <summary>Runs the agent until it exits. <see cref="AgentComposition"/> describes its components.</summary>
    private static int RunAgent(AgentArguments arguments)
    {
        using var signals = new OperatorSignals();
        InheritedChildren.ReapInBackground();
        RuntimeThreads.Start();
        var agent = RunAgentAsync(arguments, signals);
        signals.ReceiveStopSignalsUntil(agent);
        return agent.GetAwaiter().GetResult();
    }

    private static async Task<int> RunAgentAsync(AgentArguments arguments, OperatorSignals signals)
    {
        var (options, notices) = await LoadOptionsAsync(arguments, mayAdoptServer: true);
        using var log = new AgentLog(options.Log, BoottimeTimeProvider.Instance);
        HostResolver.Shared.Logger = log.CreateLogger("HaAgent.Host");
        foreach (var notice in notices)
        {
            HostLog.Notice(log.CreateLogger("HaAgent.Configuration"), notice);
        }

        foreach (var mistake in options.Local.Mistakes)
        {
            HostLog.FileMistake(log.CreateLogger("HaAgent.Configuration"), mistake);
        }

        try
        {
            int exitCode;
            await using (var agent = await AgentComposition.OpenAsync(options, log))
            {
                exitCode = await AgentProcessService.RunAsync(agent, signals, log);
            }

            if (exitCode == ExitCodes.ConfigurationError)
            {
                await RestartDelay.WaitAsync();
            }

            return log.Close(LogCloseTimeout) || exitCode != 0 ? exitCode : ExitCodes.LogIncomplete;
        }
        catch (ConfigurationException e) when (options.Log.IsJson || options.Log.Directory is not null)
        {
            // Main prints the error to standard error as plain text. Record the error in the log file or the JSON log
            // as well.
            HostLog.StartRefused(log.CreateLogger("HaAgent.Host"), e.Message);
            throw;
        }
    }

    /// <summary>
    /// Reads and checks the local configuration. Then unsets the environment variables that supplied settings.
    /// </summary>
    /// <param name="mayAdoptServer">Whether problems are only warnings if PostgreSQL is already running.</param>
    /// <returns>The options, and the warnings to log once the log is open.</returns>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    private static async Task<(AgentOptions Options, IEnumerable<string> Notices)> LoadOptionsAsync(
        AgentArguments arguments,
        bool mayAdoptServer
    )
    {
        var local = LocalConfiguration.Load(arguments.ConfigPath, ProcessEnvironment.Capture(), AgentSchema.Local);
        try
        {
            return await CheckOptionsAsync(local, mayAdoptServer);
        }
        catch (ConfigurationException e)
        {
            // A setting may be missing only because a second section has discarded it.
            throw e.WithCauses(local.Mistakes);
        }
    }

    private static async Task<(AgentOptions Options, IEnumerable<string> Notices)> CheckOptionsAsync(
        LocalConfiguration local,
        bool mayAdoptServer
    )
    {
        var notices = await StartupCheck.RunAsync(local, CancellationToken.None);
        var options = AgentOptions.Load(local, local.GetEnvironment());
        var problems = await PostgresPreflight.CheckAsync(
            options.Postgres,
            options.Bootstrap.Dcs,
            BoottimeTimeProvider.Instance,
            CancellationToken.None
        );
        if (
            problems is [{ } first, ..]
            && !(mayAdoptServer && PostgresPreflight.CanAdoptServer(options.Postgres, options.Bootstrap.Dcs))
        )
        {
            throw first;
        }

        foreach (var variable in local.RecognizedVariables)
        {
            // Some of these variables hold secrets, which child processes must not inherit.
            Environment.SetEnvironmentVariable(variable, null);
        }

        return (options, [.. notices, .. problems.Select(problem => problem.Message)]);
    }
}
