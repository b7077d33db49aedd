using HaAgent.Hosting.Options;

namespace HaAgent.Hosting.Extensibility;

/// <summary>A service that follows the local configuration.</summary>
internal interface IReloadable
{
    /// <summary>Whether the options are also applied when a certificate, password or token file has changed.</summary>
    bool UsesCredentials => false;

    /// <summary>Receives valid options before the HA loop starts and on each reload. Must not block.</summary>
    void Apply(AgentOptions options);

    /// <summary>Runs after the HA loop has exited, while the DCS client and the REST API are still open.</summary>
    ValueTask StopAsync() => ValueTask.CompletedTask;
}

/// <summary>Connects an <see cref="IReloadable"/> to the host.</summary>
internal static class ReloadableServices
{
    /// <summary>Reloads a registered service, and starts and stops it in the order of the hosted services.</summary>
    public static IServiceCollection AddReloadable<T>(this IServiceCollection services)
        where T : class, IReloadable =>
        services
            .AddSingleton<IReloadable>(provider => provider.GetRequiredService<T>())
            .AddHostedService<Lifetime<T>>();

    private sealed class Lifetime<T>(T service, AgentOptions options) : IHostedService
        where T : class, IReloadable
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            service.Apply(options);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => service.StopAsync().AsTask();
    }
}
