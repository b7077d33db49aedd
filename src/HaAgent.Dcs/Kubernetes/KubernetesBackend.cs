using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Kubernetes.Client;
using HaAgent.Dcs.Kubernetes.Membership;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Kubernetes;

/// <summary>The backend for the <c>kubernetes</c> section.</summary>
internal sealed class KubernetesBackend(KubernetesOptions options) : IDcsBackend
{
    public string Name => KubernetesOptions.ProductName;

    public KubernetesOptions Options => options;

    public IAgentDcs Start(Timing timing, TimeProvider clock, Random random, ILogger log) =>
        new KubernetesDcs(new(new(options, CacheTiming.From(timing), clock, log), random));

    public Task ResolveHostsAsync(CancellationToken cancellationToken) =>
        HostResolver.Shared.PrepareAsync(options.Access.Server, cancellationToken);

    public IOperatorDcs OpenForOperator(TimeProvider clock) =>
        new KubernetesOperatorDcs(new(Connect(clock), Random.Shared));

    public async Task<DcsCheckResult> CheckServersAsync(TimeProvider clock, CancellationToken cancellationToken)
    {
        using var connection = Connect(clock);
        var call = new DcsCall(connection.Now + connection.RequestTimeout, cancellationToken);
        var problem = await new KubernetesJoinCheck(new(connection, Random.Shared)).FindProblemAsync(call);
        return new(problem is null ? [] : [new(KubernetesOptions.SectionName, value: null, $"{problem}.")]);
    }

    private ApiConnection Connect(TimeProvider clock) => new(options, CacheTiming.Default, clock, NullLogger.Instance);
}
