using System.Net.Sockets;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Routing.HaProxy;

/// <summary>
/// Runs the push and the agent check that <c>haagent.haproxy</c> enables; see docs/configure/haproxy.md.
/// </summary>
/// <param name="report">Receives the features that are in use, on any thread.</param>
internal sealed class HaProxyRouter(
    NodeIdentity identity,
    StatusCache status,
    Action<HaProxyUsage> report,
    TimeProvider clock,
    ILogger log
) : IReloadable, IAsyncDisposable
{
    private static readonly TimeSpan BindRetryInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private CancellationTokenSource? _stop;
    private Task _run = Task.CompletedTask;
    private bool _isDisposed;

    /// <inheritdoc cref="HaProxyPusher.Progress"/>
    public RoutingProgress? Progress { get; init; }

    /// <summary>Why the port of the agent check is not open; null if it is open or not configured.</summary>
    public Finding? ListenProblem { get; private set; }

    void IReloadable.Apply(AgentOptions options) => Apply(options.Features.Find<HaProxyOptions>()!, options.Rest);

    ValueTask IReloadable.StopAsync() => DisposeAsync();

    /// <summary>Replaces the settings. Returns at once, and logs any problem later.</summary>
    public void Apply(HaProxyOptions options, RestApiOptions rest)
    {
        lock (_lock)
        {
            var isEnabled = options.AgentCheckPort is not null || !options.Sockets.IsEmpty;
            if (_isDisposed || (!isEnabled && _stop is null))
            {
                return;
            }

            _stop?.Cancel();
            _stop?.Dispose();
            _stop = new CancellationTokenSource();
            _run = RunAfterAsync(_run, options, rest, _stop.Token);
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
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        ListenProblem = null;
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
        report(
            new HaProxyUsage(
                options.AgentCheckPort,
                PushesLeader: !options.Sockets.IsEmpty && options.Backends.Any(backend => backend.Check.SelectsLeader)
            )
        );
        var listening = options.AgentCheckPort is { } port
            ? ListenAsync(rest.ListenHost, port, cancellationToken)
            : Task.CompletedTask;
        await Task.WhenAll([.. pushes, listening]);
    }

    private async Task ListenAsync(string host, int port, CancellationToken cancellationToken)
    {
        try
        {
            var sockets = await BindWithRetryAsync(host, port, cancellationToken);
            ListenProblem = null;
            HaProxyLog.Listening(log, port);
            var listener = new AgentCheckListener(status, clock, log);
            await Task.WhenAll(sockets.Select(socket => listener.RunAsync(socket, cancellationToken)));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The agent exits, or its settings have changed.
        }
    }

    private async Task<IReadOnlyList<Socket>> BindWithRetryAsync(
        string host,
        int port,
        CancellationToken cancellationToken
    )
    {
        for (var level = LogLevel.Error; ; level = LogLevel.Debug)
        {
            try
            {
                return await AgentCheckListener.BindAsync(host, port, cancellationToken);
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                ListenProblem = HaProxyFindings.ReportAgentPort(port, e.Message);
                HaProxyLog.ListenFailed(log, level, port, e.Message);
            }

            await Task.Delay(BindRetryInterval, clock, cancellationToken);
        }
    }
}
