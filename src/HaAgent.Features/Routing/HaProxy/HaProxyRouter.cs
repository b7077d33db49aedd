using HaAgent.Configuration.Options;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Model.Cluster;
using HaAgent.Platform.Threading;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Routing.HaProxy;

/// <summary>Runs the push that <c>haagent.haproxy</c> enables; see docs/clients/haproxy.md.</summary>
/// <param name="report">Receives, on any thread, whether the leader's state is pushed.</param>
internal sealed class HaProxyRouter(
    NodeIdentity identity,
    StatusCache status,
    Action<bool> report,
    TimeProvider clock,
    ILogger log
) : IReloadable, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private CancellationTokenSource? _stop;
    private Task _run = Task.CompletedTask;
    private bool _isDisposed;

    /// <inheritdoc cref="HaProxyPusher.Progress"/>
    public RoutingProgress? Progress { get; init; }

    void IReloadable.Apply(AgentOptions options) => Apply(options.Features.Find<HaProxyOptions>()!, options.Rest);

    ValueTask IReloadable.StopAsync() => DisposeAsync();

    /// <summary>Replaces the settings. Returns at once, and logs any problem later.</summary>
    public void Apply(HaProxyOptions options, RestApiOptions rest)
    {
        lock (_lock)
        {
            if (_isDisposed || (options.Sockets.IsEmpty && _stop is null))
            {
                return;
            }

            _stop?.Cancel();
            _stop?.Dispose();
            _stop = new CancellationTokenSource();
            _run = RunAfterAsync(_run, options, rest, _stop.Token).Observe("updating HAProxy", log);
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _stop?.Cancel();
            _stop?.Dispose();
            _stop = null;
            _isDisposed = true;
        }

        await _run;
    }

    private async Task RunAfterAsync(
        Task previous,
        HaProxyOptions options,
        RestApiOptions rest,
        CancellationToken cancellationToken
    )
    {
        // The pushes of the previous settings must end first. Yielding keeps the work out of the caller's lock.
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var self = new Member
        {
            Name = identity.Name,
            ConnUrl = identity.ConnUrl,
            ApiUrl = rest.ApiUrl,
        };
        var pushes = options.Sockets.Select(socket =>
            new HaProxyPusher(new RuntimeApiClient(socket, clock), options.Backends, self, status, clock, log)
            {
                Progress = Progress,
            }.RunAsync(cancellationToken)
        );
        report(!options.Sockets.IsEmpty && options.Backends.Any(backend => backend.Check.SelectsLeader));
        await Task.WhenAll(pushes);
    }
}
