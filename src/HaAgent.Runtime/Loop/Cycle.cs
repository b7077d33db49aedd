using HaAgent.Core;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Effects;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Slots;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Runs one cycle of the HA loop. A cycle consists of iterations, each of which observes, decides and acts. It ends
/// when the decision is to wait.
/// </summary>
internal sealed class Cycle(
    HaLoopDependencies dependencies,
    EffectHandlers handlers,
    DecisionExecutor executor,
    Housekeepers housekeepers,
    StatusPublisher publisher,
    LoopServices loop
)
{
    /// <summary>
    /// A cycle that needs more iterations than this, besides one for each request, indicates a bug in the rules.
    /// </summary>
    private const int MaxIterations = 16;

    /// <summary>How soon a cycle that reached the iteration limit is repeated if nothing wakes the loop.</summary>
    private static readonly TimeSpan IterationLimitRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>How long the last write of the member key may delay the agent's exit.</summary>
    private static readonly TimeSpan FinalStatusTimeout = TimeSpan.FromSeconds(1);

    private readonly DecisionLogger _decisionLogger = new(
        dependencies.Loggers.CreateLogger(LoopLog.HeartbeatCategory),
        loop
    );
    private readonly TimingUpdater _timing = new(dependencies, loop.Node, loop.Logger);
    private ConfigDocument? _appliedConfig;
    private (Type Job, string Error)? _lastFailure;
    private Instant? _lastResumedAt;
    private long _lastRequestId;
    private bool _tickDue;

    /// <summary>Derives the entries of the event journal; null if none are wanted.</summary>
    public EventDetector? Events { get; } =
        dependencies.Events is { } sink ? new EventDetector(sink, dependencies.Identity.Scope, loop.Logger) : null;

    /// <summary>The view of the last iteration; null before the first one.</summary>
    public NodeView? LastView { get; private set; }

    /// <summary>Whether the last cycle reached the iteration limit without deciding to wait.</summary>
    public bool HasHitIterationLimit { get; private set; }

    /// <summary>Whether requests have arrived during the last cycle, and wait for the next one.</summary>
    public bool HasPostponedRequests => dependencies.Requests.LastId > _lastRequestId;

    /// <summary>
    /// Runs iterations until the decision is to wait, the agent exits, or the iteration limit is reached.
    /// </summary>
    /// <param name="isTick">
    /// Whether this cycle is a tick, the regular run that occurs once per <c>loop_wait</c>.
    /// </param>
    /// <returns>When to run again even if nothing changes; null to wait for the next tick.</returns>
    public Instant? Run(bool isTick, Instant nextTick)
    {
        if (isTick)
        {
            _decisionLogger.RequestHeartbeat();
            _tickDue = true;
        }

        // Later requests wait for the next cycle, so that a flood of them cannot keep a cycle from its housekeeping.
        _lastRequestId = dependencies.Requests.LastId;
        var maxIterations = MaxIterations + dependencies.Requests.GetPending().Length;
        HasHitIterationLimit = false;
        var ruleIds = new List<string>();
        for (var iteration = 0; iteration < maxIterations; iteration++)
        {
            var view = Observe();
            var result = Decider.Decide(view, Decider.RuleSets, loop.Faults.Report);
            ruleIds.Add(result.RuleId);
            loop.Faults.Run("the status for the REST API", () => publisher.Publish(view, result, nextTick));
            loop.Faults.Run("the event journal", () =>
                Events?.Update(view, result, dependencies.StatusCache.Latest?.UnsilencedFindings ?? [])
            );
            loop.Faults.Run("the log of decisions", () => _decisionLogger.Log(view, result));
            executor.Execute(view, result.Decision);
            if (result.Decision is Decision.Wait wait)
            {
                StartHousekeeping(view);
                return wait.Until;
            }

            if (loop.Node.ExitCode is not null)
            {
                return null;
            }
        }

        HasHitIterationLimit = true;
        LoopLog.DidNotSettle(loop.Logger, maxIterations, string.Join(" ", ruleIds));
        return Instant.Now(dependencies.Clock) + IterationLimitRetryDelay;
    }

    /// <summary>
    /// Builds a view of the current state. A changed dynamic configuration is applied first, unless it is an old
    /// version that a DCS restore brought back.
    /// </summary>
    public NodeView BuildView()
    {
        var dcs = dependencies.Dcs.Latest;
        if (dcs is DcsReading.Available available)
        {
            ApplyChangedConfig(available.Cluster);
        }

        var view = new NodeView(
            dependencies.Identity.Name,
            Instant.Now(dependencies.Clock),
            dcs,
            dependencies.Postgres.Latest,
            dependencies.Settings.Current,
            loop.Node.State,
            handlers.Jobs.Current,
            [
                .. dependencies
                    .Requests.GetPending()
                    .Where(pending => pending.Id <= _lastRequestId)
                    .Select(pending => new RequestView(
                        pending.Id,
                        pending.Request,
                        pending.ReceivedAt,
                        pending.IsAdmitted
                    )),
            ],
            dependencies.Random.Next()
        )
        {
            IsTick = _tickDue,
            Scope = dependencies.Identity.Scope,
            Site = dependencies.Identity.Site,
            FloatingIp = dependencies.FloatingIp?.Latest,
            LeaseTerms = dependencies.Dcs.LeaseTerms,
            SupportsEarlyTakeover = dependencies.Dcs.EarlyTakeover is not null,
            Guard = dependencies.Guard.Latest,
            Pooler = dependencies.Poolers?.Latest,
            CheckFindings = dependencies.StatusCache.CheckFindings,
            LastJobError = _lastFailure?.Error,
            CanPausePoolers = dependencies.Poolers is { CanPause: true },
            Utc = dependencies.Clock.GetUtcNow(),
        };
        return WithEffectiveSettings(view);
    }

    public void OnJobEnded(JobEnded ended)
    {
        Events?.OnJobEnded(ended);
        var job = ended.Job.GetType();
        _lastFailure = ended.Result switch
        {
            JobResult.Failed failed => (job, failed.Detail),
            JobResult.Rewound { Outcome: not (RewindOutcome.Done or RewindOutcome.NotNeeded) } rewind => (
                job,
                rewind.Detail
            ),
            _ => _lastFailure?.Job == job ? null : _lastFailure,
        };
    }

    /// <summary>
    /// Applies short timing (timing settings below Patroni's minimums) if it is active, and adds the tags that reflect
    /// this node's state. A node that cannot become leader publishes <c>nofailover</c>, so that other candidates do not
    /// wait for it.
    /// </summary>
    private NodeView WithEffectiveSettings(NodeView view)
    {
        var settings = view.State.Dcs.ShortTiming.ApplyTo(dependencies.Settings.Current);
        settings = SyncRelease.GetPublishedSettings(settings, view.State);
        settings = OperationSettings.Apply(settings, view.State, view.Self);
        if (!settings.Tags.NoFailover && LastingIneligibility.Find(view with { Settings = settings }) is not null)
        {
            settings = settings with { Tags = settings.Tags.WithNoFailover() };
        }

        return view with
        {
            Settings = settings,
        };
    }

    /// <summary>
    /// Writes this node's final state to its member key, which then expires with its lease. Writes nothing if the DCS
    /// is unavailable, if the data directory belongs to another cluster, or if another agent uses this node's name.
    /// </summary>
    public async Task WriteFinalStatusAsync()
    {
        var view = BuildView();
        var isOtherCluster = view.IsForeignCluster() || view.IsRunningUnrelatedServer();
        if (!view.IsDcsUnavailable() && !isOtherCluster && !view.State.IsNameTaken)
        {
            await dependencies.Dcs.WriteMemberAsync(
                MemberRecordTask.BuildJson(view, dependencies.Identity),
                Instant.Now(dependencies.Clock) + FinalStatusTimeout,
                CancellationToken.None
            );
        }
    }

    private void ApplyChangedConfig(ClusterState cluster)
    {
        if (cluster.Config is not { } config || config == _appliedConfig)
        {
            return;
        }

        var isRolledBack = loop.Node.State.IsConfigRolledBack(
            cluster,
            dependencies.Settings.Current,
            dependencies.Identity.Name,
            Instant.Now(dependencies.Clock)
        );
        if (!isRolledBack)
        {
            loop.Faults.Run("the dynamic configuration", () => ApplyDynamicConfig(config));
        }
    }

    private void ApplyDynamicConfig(ConfigDocument config)
    {
        dependencies.Settings.Accept(config);
        _appliedConfig = config;
    }

    private void StartHousekeeping(NodeView view)
    {
        // A task that relied on the old reading could configure a newly promoted server as a standby.
        if (view.State.ResumedAt is { } resumedAt)
        {
            loop.Background.Track(ReadServerAfterPauseAsync(resumedAt));
            return;
        }

        // Housekeeping publishes WAL positions, and those writes should follow a lease renewal rather than overlap with
        // it. So start housekeeping only if no DCS request sent by a rule is pending.
        if (
            view.State.Leadership.PendingDcsRequest == DcsRequest.None
            && housekeepers.Runner.TryStart(
                view,
                HousekeepingPlanner.GetDueTasks(view, dependencies.Identity, loop.Faults)
            )
        )
        {
            _tickDue = false;
        }

        loop.Faults.Run("the choice of synchronous standbys", () => housekeepers.SyncReplication.Start(view));
        loop.Faults.Run("the check of logical slots", () => housekeepers.Slots.Start(view));
        loop.Faults.Run("the check of the promotion", () => housekeepers.Promotion.Update(view));
        loop.Faults.Run("the check of the other hosts", () => housekeepers.Hosts.Update(view));
        loop.Faults.Run("the check of the archive", () =>
            dependencies.Postgres.SetArchiveUse(ArchivePolicy.GetUse(view))
        );
    }

    /// <summary>Reads the server once for each end of a pause.</summary>
    private async Task ReadServerAfterPauseAsync(Instant resumedAt)
    {
        if (resumedAt == _lastResumedAt)
        {
            return;
        }

        _lastResumedAt = resumedAt;
        await loop.Faults.RunAsync("a probe of PostgreSQL", dependencies.Postgres.ReadDirectoryAsync);
        loop.Node.ApplyAndWake(new ServerReadAfterPause(resumedAt));
    }

    private NodeView Observe()
    {
        var view = BuildView();
        loop.Node.Apply(new Observed(view));
        loop.Faults.Run("the retention of slots", () =>
        {
            loop.Node.Apply(new SlotsRetained(SlotPlanner.GetRetainedSlots(view)));
            loop.Node.Apply(new SlotUseObserved(view.State.Housekeeping.UnmanagedSlots.Observe(view)));
        });
        view = _timing.Update(WithEffectiveSettings(view with { State = loop.Node.State }));
        loop.Faults.Run("the responses to requests", () => handlers.Requests.CompleteFinishedRequests(view));
        loop.Faults.Run("the callbacks", () => housekeepers.Callbacks.Update(view));
        loop.Faults.Run("the node record", () => housekeepers.NodeRecord.Update(view));
        LastView = view;
        return view;
    }
}
