using System.Runtime.InteropServices;
using HaAgent.Systemd;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Systemd;

namespace HaAgent;

/// <summary>The agent as a service: the framework's host controls its start and its end, and what the service manager is told about both.</summary>
/// <remarks>The HA loop has a thread of its own and does not depend on this code.</remarks>
internal sealed class AgentService(AgentHost agent, IHostApplicationLifetime lifetime) : BackgroundService
{
    private readonly IHostApplicationLifetime _lifetime = lifetime;
    private readonly TaskCompletionSource<int> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <returns>The exit code of the process.</returns>
    /// <exception cref="Core.Settings.ConfigurationException">Something that the operator must correct.</exception>
    public static async Task<int> RunAsync(AgentHost agent, ILoggerFactory log)
    {
        // Without the framework's defaults: the configuration is one YAML file, which was read before, and no other file must be watched.
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddSingleton(log);
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan); // a last checkpoint takes time
        if (agent.Status.IsEnabled)
        {
            builder.Services.AddSingleton<ISystemdNotifier>(agent.Status);
            builder.Services.AddSingleton<IHostLifetime, SystemdLifetime>();
        }

        builder.Services.AddSingleton(services => new AgentService(
            agent,
            services.GetRequiredService<IHostApplicationLifetime>()
        ));
        builder.Services.AddHostedService(services => services.GetRequiredService<AgentService>());
        using var host = builder.Build();
        var service = host.Services.GetRequiredService<AgentService>();
        try
        {
            await host.StartAsync();
        }
        catch (OperationCanceledException) when (service._lifetime.ApplicationStopping.IsCancellationRequested)
        {
            if (service.ExecuteTask is null)
            {
                return 0; // it was asked to end before it had begun
            }
        }

        var code = await service._ended.Task;
        await host.StopAsync();
        return code;
    }

    /// <summary>The agent also runs when its start was cancelled. It then ends in the normal way and says how.</summary>
    public override Task StartAsync(CancellationToken cancellationToken) => base.StartAsync(CancellationToken.None);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            _ended.SetResult(await RunUntilStoppedAsync());
        }
#pragma warning disable CA1031 // The exception is not lost: it decides the exit code. The host would log an operator's mistake with a stack trace.
        catch (Exception e)
#pragma warning restore CA1031
        {
            _ended.SetException(e);
        }
    }

    private async Task<int> RunUntilStoppedAsync()
    {
        // Runs on the thread that gets the signal: a full thread pool must not delay the hand-over of a primary.
        using var stop = _lifetime.ApplicationStopping.Register(agent.Stop);
        using var reload = Handle(PosixSignal.SIGHUP, agent.Reload);
        using var interrupt = Handle(PosixSignal.SIGINT, _lifetime.StopApplication);
        return await agent.RunAsync();
    }

    private static PosixSignalRegistration Handle(PosixSignal signal, Action handle) =>
        PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true; // by default the process would end at once
            handle();
        });
}
