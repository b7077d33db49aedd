using HaAgent.Core.Settings;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd.Options;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>The backend for the <c>etcd3</c> and <c>etcd</c> sections.</summary>
internal sealed class EtcdBackend(EtcdOptions options) : IDcsBackend
{
    public const string ProductName = "etcd";

    public string Name => ProductName;

    public EtcdOptions Options => options;

    public IAgentDcs Start(Timing timing, TimeProvider clock, Random random, ILogger log) =>
        EtcdDcs.Start(options, new CacheTiming(timing.Ttl, timing.LoopWait, timing.RetryTimeout), clock, random, log);

    public IOperatorDcs OpenForOperator(TimeProvider clock) => new EtcdOperatorDcs(options, clock);

    public async Task<DcsCheckResult> CheckServersAsync(TimeProvider clock, CancellationToken cancellationToken) =>
        new(await EtcdHandshakeCheck.RunAsync(options, clock, cancellationToken));
}
