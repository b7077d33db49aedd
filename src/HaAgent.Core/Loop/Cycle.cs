using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Effects;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Loop;

/// <summary>Runs one cycle of the HA loop: observes, decides and acts until the decision is to wait.</summary>
internal sealed class Cycle(
    AgentParts parts,
    EffectHandlers handlers,
    Executor executor,
    Housekeepers housekeepers,
    StatusPublisher publisher,
    LoopServices loop
)
{
    /// <summary>A cycle that needs more iterations than this indicates a bug in the rules.</summary>
    private const int Bound = 16;

    private readonly ILogger _heartbeat = parts.Loggers.CreateLogger(LoopLog.HeartbeatCategory);
    private readonly KnownLines _known = new(loop.Logger);
    private readonly TimesInForce _timing = new(parts, loop.Node, loop.Logger);
    private readonly UnreadableRecordReporter _unreadable = new(loop.Logger);
    private ConfigDocument? _configSeen;
    private (string RuleId, ReasonId Reason) _lastLogged;
    private bool _firingSeen;
    private bool _heartbeatDue;
    private bool _tickDue;

    /// <summary>The view of the last iteration; null before the first one.</summary>
    public NodeView? LastView { get; private set; }

    /// <summary>Whether the last cycle reached the iteration limit without deciding to wait.</summary>
    public bool IsUnsettled { get; private set; }

    /// <summary>Runs iterations until the decision is to wait.</summary>
    /// <returns>When to run again even if nothing changes; null for the next tick.</returns>
    public Instant? Run(bool isTick, Instant nextTick)
    {
        _heartbeatDue |= isTick;
        _tickDue |= isTick;
        IsUnsettled = false;
        var chain = new List<string>(4);
        for (var turn = 0; turn < Bound; turn++)
        {
            var view = Observe();
            var ruled = Decider.Decide(view, Decider.Tables, loop.Faults);
            chain.Add(ruled.RuleId);
            loop.Faults.Run("the status for the REST API", () => publisher.Publish(view, ruled, nextTick));
            loop.Faults.Run("the log of decisions", () => Journal(view, ruled));
            executor.Perform(view, ruled.Decision);
            if (ruled.Decision is Decision.Wait wait)
            {
                StartUpkeep(view);
                return wait.Until;
            }

            if (loop.Node.ExitCode is not null)
            {
                return null;
            }
        }

        IsUnsettled = true;
        LoopLog.DidNotSettle(loop.Logger, Bound, string.Join(" ", chain));
        return Instant.Now(parts.Clock) + TimeSpan.FromSeconds(1);
    }

    /// <summary>Builds a view of the current state. A changed dynamic configuration is applied first.</summary>
    public NodeView Look()
    {
        var dcs = parts.Dcs.Latest;
        if (
            dcs is DcsReading.Answered { Cluster: { Config: { } config } cluster }
            && config != _configSeen
            && !loop.Node.State.RejectsConfigOf(cluster, parts.Identity.Name, Instant.Now(parts.Clock))
        )
        {
            loop.Faults.Run("the dynamic configuration", () => Accept(config));
        }

        return new NodeView(
            parts.Identity.Name,
            Instant.Now(parts.Clock),
            dcs,
            parts.Postgres.Latest,
            Effective(parts.Settings.Current),
            loop.Node.State,
            handlers.Jobs.Current,
            [
                .. parts
                    .Mailbox.Open()
                    .Select(ticket => new RequestView(ticket.Id, ticket.Request, ticket.AskedAt, ticket.IsAdmitted)),
            ],
            parts.Random.Next()
        )
        {
            IsTick = _tickDue,
            Guard = parts.Guard.Latest,
            Utc = parts.Clock.GetUtcNow(),
        };
    }

    /// <summary>
    /// Applies short timing if it is active, and adds the tags that reflect this node's state. A node that cannot
    /// become leader publishes <c>nofailover</c>, so that other candidates do not wait for it.
    /// </summary>
    private HaSettings Effective(HaSettings settings)
    {
        settings =
            loop.Node.State.Store.ShortTimes.InForce && settings.Short is { } shorter
                ? settings.With(shorter)
                : settings;
        settings = SyncRelease.Announced(settings, loop.Node.State);
        return !settings.Tags.NoFailover && WhyNotLead.Barred(loop.Node.State, settings, parts.Guard.Latest) is not null
            ? settings with
            {
                Tags = settings.Tags.WithNoFailover(),
            }
            : settings;
    }

    /// <summary>Publishes this node's final state. The member key then expires with its lease.</summary>
    public async Task WriteFinalStatusAsync()
    {
        var view = Look();
        if (!view.StoreIsSilent() && !view.IsForeignCluster() && !view.State.NameIsTaken)
        {
            await parts.Dcs.WriteMemberAsync(
                MemberRecordDuty.Json(view, parts.Identity),
                Instant.Now(parts.Clock) + TimeSpan.FromSeconds(1),
                CancellationToken.None
            );
        }
    }

    private void Accept(ConfigDocument config)
    {
        parts.Settings.Accept(config);
        _configSeen = config;
    }

    private void StartUpkeep(NodeView view)
    {
        // Publish positions after the tick's renewal has completed, not concurrently with it.
        if (
            view.State.Leadership.Pending == StoreRequest.None
            && housekeepers.Runner.Start(view, DueUpkeep.Due(view, parts.Identity, loop.Faults))
        )
        {
            _tickDue = false;
        }

        loop.Faults.Run("the choice of synchronous standbys", () => housekeepers.SyncReplication.Start(view));
        loop.Faults.Run("the check of logical slots", () => housekeepers.LogicalSlots.Start(view));
    }

    private NodeView Observe()
    {
        var view = Look();
        loop.Node.Apply(new Observed(view));
        loop.Faults.Run("the retention of slots", () => loop.Node.Apply(new SlotsRetained(SlotsDuty.Retained(view))));
        view = _timing.Follow(view with { State = loop.Node.State, Settings = Effective(parts.Settings.Current) });
        loop.Faults.Run("the responses to requests", () => handlers.Requests.Follow(view));
        loop.Faults.Run("the callbacks", () => housekeepers.Callbacks.Follow(view));
        loop.Faults.Run("the node record", () => housekeepers.NodeRecord.Follow(view));
        LastView = view;
        return view;
    }

    private void Journal(NodeView v, Ruled ruled)
    {
        if (v.Guard.Fired && !_firingSeen)
        {
            LoopLog.GuardFired(loop.Logger);
        }

        _firingSeen = v.Guard.Fired;
        _unreadable.Report(v.Cluster);
        _known.Write(v, ruled.Decision);
        var reason = ruled.Decision.Reason;
        var text = ReasonText.Render(v.Self, reason, v.Settings.Pause);
        if (ruled.Decision is Decision.Fence fence)
        {
            var left = v.Authority is NodeAuthority.None ? TimeSpan.Zero : v.Authority.Until - v.At;
            LoopLog.Fencing(loop.Logger, v.Self, fence.Deadline - v.At, text, ruled.RuleId, left, reason.Id);
        }
        else if (IsNews(ruled))
        {
            LoopLog.Decided(loop.Logger, text, ruled.RuleId, reason.Id);
        }

        if (!IsPassing(ruled))
        {
            _lastLogged = (ruled.RuleId, reason.Id);
        }

        if (_heartbeatDue && ruled.Decision is Decision.Wait && reason.Id is not ReasonId.LeaseRequestUnderWay)
        {
            _heartbeatDue = false;
            LoopLog.LockOwner(_heartbeat, v.Cluster?.Leader is { } leader ? leader.Name.Value : "None", v.Self);
            LoopLog.Heartbeat(_heartbeat, text, ruled.RuleId, reason.Id);
        }
    }

    /// <summary>
    /// Whether the decision differs from the last logged one. Routine decisions, such as renewals, are never logged.
    /// </summary>
    private bool IsNews(Ruled ruled) => !IsPassing(ruled) && _lastLogged != (ruled.RuleId, ruled.Decision.Reason.Id);

    private static bool IsPassing(Ruled ruled) =>
        ruled.Decision.Reason.Id
            is ReasonId.RenewalDue
                or ReasonId.LeaseRequestUnderWay
                or ReasonId.HandOverWaiting
                or ReasonId.HandOverAsk
                or ReasonId.RacePeersAsked
                or ReasonId.MembersAsked
                or ReasonId.PromiseAdmitted;
}
