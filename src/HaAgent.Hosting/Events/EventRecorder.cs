using System.Collections.Concurrent;
using System.Collections.Immutable;
using HaAgent.Diagnostics.Events;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Model.Events;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Server.Persistence;

namespace HaAgent.Hosting.Events;

/// <summary>Passes events to the journal and the webhooks. Thread-safe, and only the shutdown ever waits.</summary>
internal sealed class EventRecorder : IEventSink, IRequestJournal, IDisposable
{
    /// <summary>Beyond this number of unresolved events, a new one is recorded as the DCS shows it.</summary>
    private const int MaxUnresolved = 64;

    /// <summary>How long an exiting agent waits for the journal and the webhooks.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Replaces <see cref="DrainTimeout"/> if PostgreSQL is left running.</summary>
    private static readonly TimeSpan ShortDrainTimeout = TimeSpan.FromMilliseconds(200);

    private readonly EventSite _site;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly SharedEventResolver _resolver;
    private readonly ConcurrentDictionary<Task, bool> _unresolved = new(concurrencyLevel: 1, capacity: 4);
    private readonly CancellationTokenSource _exiting = new();
    private ImmutableArray<WebhookSender> _webhooks = [];
    private volatile bool _isEnabled;

    public EventRecorder(EventOptions options, EventSite site, MemberQuery query, TimeProvider clock, ILogger logger)
    {
        _site = site;
        _clock = clock;
        _logger = logger;
        Journal = new EventJournal(new EventJournalFile(options.File ?? site.DefaultFile), clock, logger);
        Notebook = new EventNotebook(clock);
        Routing = new RoutingProgress(clock);
        _resolver = new SharedEventResolver(site.Name, site.DataDirectory, query, Notebook, Routing, clock);
        ApplyOptions(options);
    }

    public EventJournal Journal { get; }

    public EventNotebook Notebook { get; }

    public RoutingProgress Routing { get; }

    /// <inheritdoc/>
    public ImmutableArray<EventPhase> LastPromotion { get; private set; } = [];

    /// <summary>
    /// Applies reloaded settings. A webhook whose URL is unchanged keeps its queue. Calls must not overlap.
    /// </summary>
    public void ApplyOptions(EventOptions options)
    {
        var obsolete = _webhooks.ToList();
        var webhooks = ImmutableArray.CreateBuilder<WebhookSender>();
        foreach (var webhook in options.Webhooks)
        {
            var existing = obsolete.Find(sender => sender.Options.Url == webhook.Url);
            existing?.ApplyOptions(webhook);
            obsolete.RemoveAll(sender => sender == existing);
            webhooks.Add(existing ?? new WebhookSender(webhook, _site.Scope, _clock, _logger));
        }

        ImmutableInterlocked.InterlockedExchange(ref _webhooks, webhooks.ToImmutable());
        obsolete.ForEach(sender => sender.Dispose());
        Journal.SetMaxSize(options.MaxSize);
        _isEnabled = options.MaxSize > 0 || !options.Webhooks.IsEmpty;
    }

    public void Record(ClusterEvent entry) => Publish(entry, isReporter: true);

    public void Record(SharedEvent change)
    {
        // The metrics show the phases of a promotion even if no events are wanted.
        if (!_isEnabled && change.Takeover?.Promotion is null)
        {
            return;
        }

        if (_unresolved.Count >= MaxUnresolved && change.Takeover is null)
        {
            PublishDraft(change);
            return;
        }

        RunInBackground(() => ResolveAsync(change));
    }

    public void RecordLater(Func<IEnumerable<SharedEvent>> describe)
    {
        if (!_isEnabled)
        {
            return;
        }

        if (_unresolved.Count >= MaxUnresolved)
        {
            RunInBackground(() => Task.Run(() => describe().ToList().ForEach(PublishDraft)));
            return;
        }

        RunInBackground(() => Task.WhenAll(describe().Select(ResolveAsync)));
    }

    /// <summary>Records an operator's action that bypasses the HA loop.</summary>
    public void RecordRequest(string message, RequestOrigin origin) =>
        Record(Create(EventKinds.Request, message).WithOrigin(origin));

    /// <summary>Creates an event of this member at the current time, without recording it.</summary>
    public ClusterEvent Create(string kind, string message)
    {
        var now = _clock.GetUtcNow();
        return new ClusterEvent
        {
            Id = EventIdentity.Create(_site.Name, now.UtcTicks, message),
            Time = now,
            Member = _site.Name.Value,
            Kind = kind,
            Message = message,
            Initiator = EventInitiator.Agent,
        };
    }

    public void NoteRequest(string subject, RequestOrigin origin) => Notebook.NoteRequest(subject, origin);

    public void NoteStop(ServerStop? serverStop) => Notebook.NoteStop(serverStop);

    /// <summary>Gives the last events a short time to be saved and sent, after the HA loop has exited.</summary>
    /// <param name="isServerRunning">
    /// Whether PostgreSQL is left running. The next agent must then start soon, so the wait is much shorter.
    /// </param>
    public async Task DrainAsync(bool isServerRunning)
    {
        await _exiting.CancelAsync();
        var timeout = Task.Delay(isServerRunning ? ShortDrainTimeout : DrainTimeout, _clock);
        await Task.WhenAny(timeout, Task.WhenAll([Notebook.WaitForSuccessorAsync(), .. _unresolved.Keys]));
        await Task.WhenAny(
            timeout,
            Task.WhenAll([Journal.FlushAsync(), .. _webhooks.Select(sender => sender.DrainAsync())])
        );
    }

    public void Dispose()
    {
        _exiting.Cancel();
        foreach (var sender in _webhooks)
        {
            sender.Dispose();
        }

        Journal.Dispose();
    }

    private void RunInBackground(Func<Task> work)
    {
        const string activity = "recording an event";
        var task = Task.Run(work).Observe(activity, _logger);
        _unresolved[task] = true;
        _ = task.ContinueWith(ended => _unresolved.TryRemove(ended, out _), TaskScheduler.Default)
            .Observe(activity, _logger);
    }

    private async Task ResolveAsync(SharedEvent shared)
    {
        var (entry, isReporter) = await _resolver.ResolveAsync(shared, _exiting.Token);
        if (shared.Takeover?.Promotion is not null && entry.Phases is { } phases)
        {
            LastPromotion = phases;
        }

        Publish(entry, isReporter);
    }

    private void PublishDraft(SharedEvent change) =>
        Publish(change.Draft, isReporter: change.Reporters[0].Name == _site.Name);

    private void Publish(ClusterEvent entry, bool isReporter)
    {
        if (!_isEnabled)
        {
            return;
        }

        entry = entry.ToPrintable();
        Journal.Add(entry);
        foreach (var sender in isReporter ? _webhooks : [])
        {
            sender.Send(entry);
        }
    }
}
