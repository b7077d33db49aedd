using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Etcd.Survey;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>The backend for the <c>etcd3</c> and <c>etcd</c> sections.</summary>
internal sealed class EtcdBackend(EtcdOptions options) : IDcsBackend
{
    public const string ProductName = "etcd";

    public string Name => ProductName;

    public EtcdOptions Options => options;

    public IAgentDcs Start(Timing timing, TimeProvider clock, Random random, ILogger log) =>
        new EtcdDcs(options, new(options, CacheTiming.From(timing), clock, random, log));

    public IDcsBackend WithRecordedMark(DcsMark mark, ulong previousClusterId) =>
        new EtcdBackend(options with { RecordedMark = mark, PreviousClusterId = previousClusterId, IsAgent = true });

    public Task ResolveHostsAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(options.Endpoints.Select(url => HostResolver.Shared.PrepareAsync(url, cancellationToken)));

    public IOperatorDcs OpenForOperator(TimeProvider clock) => new EtcdOperatorDcs(options, clock);

    public async Task<DcsCheckResult> CheckServersAsync(TimeProvider clock, CancellationToken cancellationToken)
    {
        var handshakes = EtcdHandshakeCheck.RunAsync(options, clock, cancellationToken);
        var survey = await new EtcdSurveyor(options, clock, cancellationToken).RunAsync();
        var errors = await handshakes;
        if (survey.Split is { } split)
        {
            errors = errors.Add(
                new ConfigurationException(
                    $"{options.SectionName}: {split}, so there could be two primaries. Join the servers into one cluster, or correct the addresses."
                )
            );
        }

        if (survey.UnsupportedProxy is { } proxy)
        {
            errors = errors.Add(EtcdErrors.RefuseGrpcProxy(options.SectionName, proxy));
        }

        return new DcsCheckResult(errors) { IsLocalOnly = survey.IsLocalOnly };
    }

    public IOperatorDcs OpenServer(string host, int port, TimeProvider clock)
    {
        var url = new UriBuilder(options.RequiresTls ? Uri.UriSchemeHttps : Uri.UriSchemeHttp, host, port).Uri;
        return new EtcdOperatorDcs(options with { Endpoints = [url], DiscoverMembers = false }, clock);
    }
}
