using HaAgent.Hosting.Options;
using Microsoft.Extensions.Hosting;

namespace HaAgent.Hosting.Extensibility;

/// <summary>The hosted service of a feature that follows the local configuration.</summary>
/// <param name="apply">Receives valid options before the HA loop starts and on each reload. Must not block.</param>
/// <param name="stop">Runs after the HA loop has exited, while the DCS client and the REST API are still open.</param>
internal sealed class FeatureService(FeatureContext agent, Action<AgentOptions> apply, Func<ValueTask>? stop = null)
    : IHostedService
{
    /// <summary>Whether the options are also applied when a certificate, password or token file has changed.</summary>
    public bool UsesCredentials { get; init; }

    public void Apply(AgentOptions options) => apply(options);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        apply(agent.Options);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => stop?.Invoke().AsTask() ?? Task.CompletedTask;
}
