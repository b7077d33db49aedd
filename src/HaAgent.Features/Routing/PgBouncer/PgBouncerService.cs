using HaAgent.Core.Node;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>
/// Keeps the local PgBouncer pointed to the leader, pauses the poolers for the HA loop, and resumes them. The agent and
/// <c>--follow-leader</c> both use it. It does nothing until it receives options.
/// </summary>
/// <remarks>All work runs on the thread pool, and the HA loop waits only for <see cref="PauseAsync"/>.</remarks>
internal sealed class PgBouncerService : IConnectionPoolers, IReloadable, IAsyncDisposable
{
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>The exit of the pooler or of its server, and a change of the leader, cause a probe at once.</summary>
    private static readonly TimeSpan ProbeIntervalAtRest = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RequestedProbeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long an exiting agent waits for each of two steps: a new leader, and resuming the poolers.
    /// </summary>
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(5);

    private readonly PoolerContext _context;
    private readonly PoolerResumer _resumer;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private volatile PgBouncerOptions? _options;
    private volatile PoolerReading? _latest;
    private volatile bool _isExiting;
    private volatile Task _pausing = Task.CompletedTask;
    private volatile TaskCompletionSource _wake = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource _nextProbe = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _probing;
    private bool? _wasServing;

    public PgBouncerService(PoolerContext context)
    {
        _context = context;
        _resumer = new PoolerResumer(context, _stopping.Token);
    }

    public event Action? Changed;

    public PoolerReading? Latest => _latest;

    /// <summary>What the last probe of the local pooler has found; null if there is no problem.</summary>
    public Finding? LocalProblem { get; private set; }

    /// <summary>The options in use, with the current credentials; null if the service is off.</summary>
    public PgBouncerOptions? Options => _options;

    public bool CanPause => _options is { PausesPoolers: true };

    bool IReloadable.UsesCredentials => true;

    void IReloadable.Apply(AgentOptions options) => Apply(options.Features.Find<PgBouncerOptions>());

    ValueTask IReloadable.StopAsync() => DisposeAsync();

    /// <summary>Applies the options at startup or after a reload.</summary>
    /// <param name="options">Null turns the service off. A pause that is in progress is still finished.</param>
    public void Apply(PgBouncerOptions? options)
    {
        lock (_lock)
        {
            _options = options;
            if (options is not null && _probing is null)
            {
                _context.Dcs.Changed += OnDcsChanged;
                _context.Statuses.Published += OnPublished;
                _probing = Task.Run(ProbeUntilExitAsync).Observe("probing PgBouncer", _context.Logger);
            }
        }

        // An agent reports the problems as findings instead.
        if (options is not null && _context.IsFollower)
        {
            var stopping = _stopping.Token;
            _ = Task.Run(() => LogFindingsAsync(options, stopping), stopping)
                .Observe("checking PgBouncer", _context.Logger);
        }

        ObservePause();
        Wake();
    }

    /// <summary>Repeats the probe if it has found a <see cref="LocalProblem"/>, which may have ended since.</summary>
    public async Task ConfirmLocalProblemAsync()
    {
        if (LocalProblem is not null)
        {
            var probe = _nextProbe.Task;
            Wake();
            await WaitAtMostAsync(probe, RequestedProbeTimeout);
        }
    }

    public async Task<ErrorMessage?> PauseAsync(bool isAgentExiting, CancellationToken cancellationToken)
    {
        if (!CanPause || _options is not { } options || _context.Statuses.Latest is not { } status)
        {
            return null;
        }

        // An internal error counts as no obstacle, so that it cannot keep the primary from stopping.
        var pauser = new PoolerPauser(_context, options, status, _resumer);
        var pausing = Task.Run(() => pauser.PauseAsync(isAgentExiting, cancellationToken), CancellationToken.None);
        var observed = pausing.Observe("pausing PgBouncer", _context.Logger);
        _pausing = observed;
        await observed.WaitAsync(cancellationToken);
        return pausing.IsCompletedSuccessfully ? await pausing : default;
    }

    /// <inheritdoc cref="PauseRehearsal.RunAsync"/>
    public async Task<PauseProblem[]> RehearsePauseAsync(NodeStatus status) =>
        _options is { PausesPoolers: true } options
            ? await new PauseRehearsal(_context, options, status).RunAsync()
            : [];

    /// <summary>
    /// Finishes this agent's pause, and points the local pooler to the new leader before the process exits. Call this
    /// method while the DCS client is still open.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        // The container disposes the service again after the host has stopped it.
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        if (_probing is { } probing)
        {
            // Wait for a new leader, so that the paused clients continue there. If none serves in time, resume the
            // poolers anyway.
            await WaitAtMostAsync(_pausing, ExitTimeout);
            await WaitAtMostAsync(_resumer.OwnPause, ExitTimeout);
            _resumer.StopWaiting();
            await WaitAtMostAsync(_resumer.OwnPause, ExitTimeout);

            // Let a probe that is in progress finish its reload before it is canceled.
            _isExiting = true;
            Wake();
            await WaitAtMostAsync(probing, ProbeInterval);
            _context.Dcs.Changed -= OnDcsChanged;
            _context.Statuses.Published -= OnPublished;
        }

        await _stopping.CancelAsync();
        await WaitAtMostAsync(_probing ?? Task.CompletedTask, ProbeInterval);
        _stopping.Dispose();
    }

    private async Task WaitAtMostAsync(Task task, TimeSpan timeout) =>
        await task.WaitAsync(timeout, _context.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void OnDcsChanged(DcsChange change)
    {
        if ((change & (DcsChange.Leader | DcsChange.Members | DcsChange.Availability)) != 0)
        {
            Wake();
        }

        if ((change & (DcsChange.Other | DcsChange.Availability)) != 0)
        {
            ObservePause();
        }
    }

    /// <summary>Detects this member's promotion, because the DCS client reports no change of its own key.</summary>
    private void OnPublished(NodeStatus status)
    {
        var isServing = PoolerContext.IsServing(status);
        if (isServing != _wasServing)
        {
            _wasServing = isServing;
            Wake();
            ObservePause();
        }
    }

    /// <summary>Lets the resumer look for a pause that another process has recorded in the DCS.</summary>
    private void ObservePause()
    {
        if (_options is { } options && _context.IsReady)
        {
            _ = Task.Run(() => _resumer.Observe(options)).Observe("looking for a paused PgBouncer", _context.Logger);
        }
    }

    private void Wake() => _wake.TrySetResult();

    private async Task WaitForNextProbeAsync(PoolerRepointer? repointer, CancellationToken stopping)
    {
        var interval = repointer?.ConsoleClosed is null ? ProbeInterval : ProbeIntervalAtRest;
        Task change = Task.WhenAny(_wake.Task, repointer?.ConsoleClosed ?? _wake.Task);
        await change
            .WaitAsync(repointer is null ? Timeout.InfiniteTimeSpan : interval, _context.Clock, stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Exchange(ref _wake, new(TaskCreationOptions.RunContinuationsAsynchronously));
    }

    private async Task ProbeUntilExitAsync()
    {
        var stopping = _stopping.Token;
        PoolerRepointer? repointer = null;
        try
        {
            while (!_isExiting && !stopping.IsCancellationRequested)
            {
                var probe = Interlocked.Exchange(
                    ref _nextProbe,
                    new(TaskCreationOptions.RunContinuationsAsynchronously)
                );
                repointer = await MatchOptionsAsync(repointer);
                var current = repointer;

                // An exception would otherwise end the probes for good.
                await Task.Run(
                        async () => Publish(current is null ? null : await current.UpdateAsync(stopping)),
                        CancellationToken.None
                    )
                    .Observe("updating PgBouncer", _context.Logger);
                LocalProblem = current?.Problem;
                probe.SetResult();
                await WaitForNextProbeAsync(repointer, stopping);
            }
        }
        finally
        {
            await (repointer?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }

    /// <summary>Returns a repointer with the current options, or null if there is no local pooler.</summary>
    private async Task<PoolerRepointer?> MatchOptionsAsync(PoolerRepointer? repointer)
    {
        var options = _options;
        if (ReferenceEquals(repointer?.Options, options))
        {
            return repointer;
        }

        await (repointer?.DisposeAsync() ?? ValueTask.CompletedTask);
        return options?.Address is { } address
            ? new PoolerRepointer(_context, options, address, Wake) { Target = repointer?.Target }
            : null;
    }

    private void Publish(PoolerReading? reading)
    {
        if (reading != _latest)
        {
            _latest = reading;
            Changed?.Invoke();
        }
    }

    private async Task LogFindingsAsync(PgBouncerOptions options, CancellationToken cancellationToken)
    {
        // The errors are left to the probe of the local pooler, which logs them too.
        var (_, findings) = await PoolerValidation.RunAsync(options, _context.Clock, cancellationToken);
        foreach (var warning in findings.Select(FeatureCheck.Format))
        {
            PgBouncerLog.Problem(_context.Logger, warning);
        }
    }
}
