using System.Threading.Channels;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Consul.Services;

/// <summary>
/// Implements <c>consul.register_service</c>. A background task updates the service at each change of the member's
/// state, and verifies it periodically. The HA loop never waits for that task.
/// </summary>
internal sealed class ServiceRegistrar : IServiceRegistry
{
    private static readonly TimeSpan VerifyInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(2);

    private readonly Channel<bool> _refreshes = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );

    private readonly CancellationTokenSource _abort;
    private readonly ConsulClient _client;
    private readonly ServiceApi _api;
    private readonly Func<ServiceInstance?> _describe;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly Task _worker;
    private readonly RepeatFilter _repeats = new();

    // Only the background task changes these fields.
    private Goal _goal = Goal.Disabled;
    private ServiceUpdater? _updater;
    private Instant _dueAt;

    /// <param name="client">Supplies the current settings. The caller disposes it after this object.</param>
    /// <param name="describe">
    /// Returns the member's state at the time of the call, or null if clients must not find the member.
    /// </param>
    public ServiceRegistrar(ConsulClient client, Func<ServiceInstance?> describe, TimeProvider clock, ILogger log)
    {
        _client = client;
        _describe = describe;
        _clock = clock;
        _log = log;
        _abort = new CancellationTokenSource(Timeout.InfiniteTimeSpan, clock);
        _api = new ServiceApi(client, _abort.Token);
        _worker = Task.Run(RunAsync).Observe("registering the Consul service", log);
    }

    private Instant Now => Instant.Now(_clock);

    public void Refresh()
    {
        // Most clusters register no service, and their HA loop should not wake another thread in each iteration.
        if (_client.Options.Service is not null || Volatile.Read(ref _updater) is not null)
        {
            _refreshes.Writer.TryWrite(item: true);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _refreshes.Writer.TryComplete();
        _abort.CancelAfter(ShutdownTimeout);
        await _worker;
        _abort.Dispose();
    }

    private async Task RunAsync()
    {
        try
        {
            while (await WaitAsync())
            {
                await UpdateGuardedAsync();
            }

            if (_updater is not null)
            {
                AdoptCurrentGoal();
                Report(await _updater.ApplyAsync());
            }
        }
        catch (OperationCanceledException) when (_abort.IsCancellationRequested)
        {
            // The agent exits. The service's check fails once the REST API has closed.
        }
    }

    /// <summary>Waits for a refresh, or until the next update is due. Returns false once disposal has begun.</summary>
    private async Task<bool> WaitAsync()
    {
        var now = Now;
        var delay = _updater is null ? Timeout.InfiniteTimeSpan : Instant.Max(_dueAt, now) - now;
        using var due = new CancellationTokenSource(delay, _clock);
        try
        {
            return await _refreshes.Reader.WaitToReadAsync(due.Token) && _refreshes.Reader.TryRead(out _);
        }
        catch (OperationCanceledException)
        {
            return !_refreshes.Reader.Completion.IsCompleted;
        }
    }

    private async Task UpdateGuardedAsync()
    {
        try
        {
            await UpdateIfDueAsync();
        }
        catch (Exception e) when (!_abort.IsCancellationRequested)
        {
            // A bug here must not leave the DNS records frozen.
            BackgroundTask.Report(e, "updating the Consul service", _log);
            _dueAt = Now + VerifyInterval;
        }
    }

    private async Task UpdateIfDueAsync()
    {
        AdoptCurrentGoal();
        if (_updater is null || Now < _dueAt)
        {
            return;
        }

        var hasSucceeded = await _updater.UpdateAsync(() => ReadGoal().Goal == _goal);
        Report(hasSucceeded);
        _dueAt = Now + (hasSucceeded && _updater.IsSettled ? VerifyInterval : RetryInterval);
        if (_updater.IsMissingFromCatalog && _repeats.IsFirst("not in the catalog"))
        {
            ServiceLog.NotInCatalog(_log, ServiceDefinition.GetId(_client.Options));
        }

        if (hasSucceeded && _goal == Goal.Disabled)
        {
            _updater = null;
        }
    }

    private void AdoptCurrentGoal()
    {
        var (goal, service) = ReadGoal();
        if (goal != _goal)
        {
            _goal = goal;
            _dueAt = Now;
            _updater = new ServiceUpdater(_api, _client.Options, service, _log);
        }
    }

    private (Goal Goal, ServiceDefinition? Service) ReadGoal()
    {
        var options = _client.Options;
        if (options.Service is null)
        {
            return (Goal.Disabled, null);
        }

        var id = ServiceDefinition.GetId(options);
        var name = ServiceDefinition.GetName(options.Scope);
        var service = _describe() is { } instance ? new ServiceDefinition(id, name, instance, options.Service) : null;
        return (new Goal(IsEnabled: true, service?.ToJson(enableTagOverride: false), options.Token), service);
    }

    private void Report(bool hasSucceeded)
    {
        var id = ServiceDefinition.GetId(_client.Options);
        if (!hasSucceeded)
        {
            var level = _repeats.GetLevel(LogLevel.Warning, "update", _api.LastFailure);
            ServiceLog.UpdateFailed(_log, level, id, _api.LastFailure);
        }
        else if (_repeats.Forget("update") && _goal.Json is not null)
        {
            ServiceLog.Recovered(_log, id);
        }
    }

    /// <summary>Everything whose change requires a new registration.</summary>
    /// <param name="Token">The Consul agent updates the catalog with the token of the last registration.</param>
    private sealed record Goal(bool IsEnabled, string? Json, ConsulToken? Token)
    {
        public static readonly Goal Disabled = new(IsEnabled: false, Json: null, Token: null);
    }
}
