using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Effects;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Loop;

/// <summary>One chain of turns: look, decide, act, until there is nothing to do but wait.</summary>
internal sealed class Cycle(
    AgentParts parts,
    LiveNode node,
    JobRunner jobs,
    Executor executor,
    RequestEffects requests,
    Announcer announcer,
    UpkeepRunner upkeep,
    SyncKeeper sync,
    LogicalSlotKeeper logicalSlots,
    TimesInForce times,
    StatusPublisher publisher,
    NodeRecordKeeper record,
    FaultBarrier faults,
    ILogger logger
)
{
    /// <summary>More turns than this without settling is a fault in the rules.</summary>
    private const int Bound = 16;

    private readonly ILogger _heartbeat = parts.Loggers.CreateLogger(LoopLog.HeartbeatCategory);
    private readonly KnownLines _known = new(logger);
    private readonly UnreadableRecordReporter _unreadable = new(logger);
    private ConfigDocument? _configSeen;
    private (string RuleId, ReasonId Reason) _lastLogged;
    private bool _firingSeen;
    private bool _heartbeatDue;
    private bool _tickDue;

    /// <summary>The view of the last turn; null before the first.</summary>
    public NodeView? LastView { get; private set; }

    /// <summary>The last chain of turns went round in a circle.</summary>
    public bool IsUnsettled { get; private set; }

    /// <summary>Runs turns until the decision is to wait.</summary>
    /// <returns>When to look again even if nothing changes; null: at the next tick.</returns>
    public Instant? Run(bool isTick, Instant nextTick)
    {
        _heartbeatDue |= isTick;
        _tickDue |= isTick;
        IsUnsettled = false;
        var chain = new List<string>(4);
        for (var turn = 0; turn < Bound; turn++)
        {
            var view = Observe();
            var ruled = Decider.Decide(view, Decider.Tables, faults);
            chain.Add(ruled.RuleId);
            faults.Run("the status for the REST API", () => publisher.Publish(view, ruled, nextTick));
            faults.Run("the log of decisions", () => Journal(view, ruled));
            executor.Perform(view, ruled.Decision);
            if (ruled.Decision is Decision.Wait wait)
            {
                StartUpkeep(view);
                return wait.Until;
            }

            if (node.ExitCode is not null)
            {
                return null;
            }
        }

        IsUnsettled = true;
        LoopLog.DidNotSettle(logger, Bound, string.Join(" ", chain));
        return Instant.Now(parts.Clock) + TimeSpan.FromSeconds(1);
    }

    /// <summary>Everything known now, as one value. New settings in the store are taken over with it.</summary>
    public NodeView Look()
    {
        var dcs = parts.Dcs.Latest;
        if (
            dcs is DcsReading.Answered { Cluster: { Config: { } config } cluster }
            && config != _configSeen
            && !node.State.RejectsConfigOf(cluster, parts.Identity.Name, Instant.Now(parts.Clock))
        )
        {
            faults.Run("the dynamic configuration", () => Accept(config));
        }

        return new NodeView(
            parts.Identity.Name,
            Instant.Now(parts.Clock),
            dcs,
            parts.Postgres.Latest,
            Effective(parts.Settings.Current),
            node.State,
            jobs.Current,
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
    /// Short times count when they are in force. Who may not lead at present says so in its tags: the others must not wait for it.
    /// </summary>
    private HaSettings Effective(HaSettings settings)
    {
        settings =
            node.State.Store.ShortTimes.InForce && settings.Short is { } shorter ? settings.With(shorter) : settings;
        settings = SyncRelease.Announced(settings, node.State);
        return !settings.Tags.NoFailover && WhyNotLead.Barred(node.State, settings, parts.Guard.Latest) is not null
            ? settings with
            {
                Tags = settings.Tags.WithNoFailover(),
            }
            : settings;
    }

    /// <summary>The member key tells how this node ended; it goes away with its lease.</summary>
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
        // Positions are published after the renewal of their tick, not beside it.
        if (
            view.State.Leadership.Pending == StoreRequest.None
            && upkeep.Start(view, DueUpkeep.Due(view, parts.Identity, faults))
        )
        {
            _tickDue = false;
        }

        faults.Run("the choice of synchronous standbys", () => sync.Start(view));
        faults.Run("the check of logical slots", () => logicalSlots.Start(view));
    }

    private NodeView Observe()
    {
        var view = Look();
        node.Apply(new Observed(view));
        faults.Run("the retention of slots", () => node.Apply(new SlotsRetained(SlotsDuty.Retained(view))));
        view = times.Follow(view with { State = node.State, Settings = Effective(parts.Settings.Current) });
        faults.Run("the answers to requests", () => requests.Follow(view));
        faults.Run("the callbacks", () => announcer.Follow(view));
        faults.Run("the node record", () => record.Follow(view));
        LastView = view;
        return view;
    }

    private void Journal(NodeView v, Ruled ruled)
    {
        if (v.Guard.Fired && !_firingSeen)
        {
            LoopLog.GuardFired(logger);
        }

        _firingSeen = v.Guard.Fired;
        _unreadable.Report(v.Cluster);
        _known.Write(v, ruled.Decision);
        var reason = ruled.Decision.Reason;
        var text = ReasonText.Render(v.Self, reason, v.Settings.Pause);
        if (ruled.Decision is Decision.Fence fence)
        {
            var left = v.Authority is NodeAuthority.None ? TimeSpan.Zero : v.Authority.Until - v.At;
            LoopLog.Fencing(logger, v.Self, fence.Deadline - v.At, text, ruled.RuleId, left, reason.Id);
        }
        else if (IsNews(ruled))
        {
            LoopLog.Decided(logger, text, ruled.RuleId, reason.Id);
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

    /// <summary>One line per change of mind; renewals and their answers are no change of mind.</summary>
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
