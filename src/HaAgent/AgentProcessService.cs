using System.Runtime.InteropServices;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Settings;
using Microsoft.Extensions.Hosting.Systemd;

namespace HaAgent;

/// <summary>
/// Runs the agent in the .NET generic host, which handles startup, shutdown and the related systemd notifications.
/// </summary>
/// <remarks>The HA loop runs on its own thread and does not depend on the host.</remarks>
internal sealed class AgentProcessService(
    AgentComposition agent,
    OperatorSignals signals,
    IHostApplicationLifetime lifetime,
    IServiceProvider services
) : BackgroundService
{
    /// <summary>When to free the memory used by the agent's startup. PostgreSQL is usually running by then.</summary>
    private static readonly TimeSpan MemoryReleaseDelay = TimeSpan.FromSeconds(15);

    private readonly TaskCompletionSource<int> _exitCode = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Builds the host and runs the agent until it exits.</summary>
    /// <returns>The exit code of the process.</returns>
    /// <exception cref="ConfigurationException">The operator must correct the configuration.</exception>
    public static async Task<int> RunAsync(AgentComposition agent, OperatorSignals signals, ILoggerFactory log)
    {
        // Disable the host's default configuration sources and file watchers. The YAML configuration was already read.
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(log);
        // Do not limit the shutdown time, because PostgreSQL's shutdown checkpoint can take a long time.
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        if (agent.Status.IsEnabled)
        {
            builder.Services.AddSingleton<ISystemdNotifier>(agent.Status);
            builder.Services.AddSingleton<IHostLifetime, SystemdLifetime>();
        }

        // Register the existing instance. The container does not dispose an instance that it did not create, so the
        // caller still controls when the agent is disposed.
        builder.Services.AddSingleton(agent);
        builder.Services.AddSingleton(signals);
        agent.AddServices(builder.Services);
        builder.Services.AddSingleton<AgentProcessService>();
        builder.Services.AddHostedService(provider => provider.GetRequiredService<AgentProcessService>());
        using var host = builder.Build();
        agent.ResolveServices(host.Services);
        var service = host.Services.GetRequiredService<AgentProcessService>();
        var stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        try
        {
            await host.StartAsync();
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            if (service.ExecuteTask is null)
            {
                service._exitCode.SetResult(0); // The shutdown was requested before the agent started.
            }
        }

        try
        {
            return await service._exitCode.Task;
        }
        finally
        {
            await host.StopAsync();
        }
    }

    /// <summary>
    /// Starts the service and ignores cancellation, so that the agent always runs its normal shutdown and returns an
    /// exit code.
    /// </summary>
    public override Task StartAsync(CancellationToken cancellationToken) => base.StartAsync(CancellationToken.None);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            _exitCode.SetResult(await RunUntilStoppedAsync());
        }
        catch (Exception e)
        {
            // Pass the exception to RunAsync. Otherwise the host would log it with a stack trace.
            _exitCode.SetException(e);
        }
    }

    private async Task<int> RunUntilStoppedAsync()
    {
        // The handlers run on the main thread, so that a starved thread pool cannot delay the handover of a primary.
        using var stop = lifetime.ApplicationStopping.Register(agent.Stop);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnInterrupt);
        signals.SetStopHandler(lifetime.StopApplication);
        signals.Reload.SetHandler(agent.Reload);
        signals.RestartInPlace.SetHandler(agent.RestartInPlace);
        await using var memoryRelease = new Timer(static _ => ProcessResources.ReleaseMemory());
        memoryRelease.Change(MemoryReleaseDelay, Timeout.InfiniteTimeSpan);
        try
        {
            return await agent.RunAsync(services);
        }
        finally
        {
            signals.SetStopHandler(null);
            signals.Reload.SetHandler(null);
            signals.RestartInPlace.SetHandler(null);
        }
    }

    private void OnInterrupt(PosixSignalContext context)
    {
        context.Cancel = true; // Suppress the default action, which terminates the process.
        lifetime.StopApplication();
    }
}
