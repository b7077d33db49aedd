using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Consul.Validation;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Consul;

/// <summary>The backend for the <c>consul</c> section.</summary>
internal sealed class ConsulBackend(ConsulOptions options) : IDcsBackend
{
    public const string ProductName = "Consul";

    public string Name => ProductName;

    public ConsulOptions Options => options;

    public IAgentDcs Start(Timing timing, TimeProvider clock, Random random, ILogger log) =>
        ConsulDcs.Start(options, CacheTiming.From(timing), clock, log);

    public Task ResolveHostsAsync(CancellationToken cancellationToken) =>
        HostResolver.Shared.PrepareAsync(options.Address, cancellationToken);

    public IOperatorDcs OpenForOperator(TimeProvider clock) => new ConsulOperatorDcs(options, clock);

    public Task<DcsCheckResult> CheckServersAsync(TimeProvider clock, CancellationToken cancellationToken) =>
        ConsulServerCheck.RunAsync(options, clock, cancellationToken);
}
