using System.Collections.Immutable;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Effects;

/// <summary><c>failsafe_mode</c>: asks the members for their word, and gives this node's own.</summary>
internal sealed class FailsafeEffects(
    IPeers peers,
    IPromiseFile file,
    LiveNode node,
    Background background,
    TimeProvider clock,
    ILogger logger
)
{
    private const string Activity = "the failsafe promise file";

    /// <summary>The last one that lies on the disk; null: none does.</summary>
    private Promise? _saved;

    /// <summary>What an earlier agent has promised binds this one, too.</summary>
    public void Adopt()
    {
        if (file.Read() is { } promise)
        {
            node.Apply(new PromiseGiven(promise));
            background.RunContained(Activity, () => KeepAsync(promise));
        }
    }

    /// <summary>A promise that does not bind any more must not bind the next agent: this node may lead by then.</summary>
    public void Follow(NodeState state)
    {
        if (_saved is { } saved && state.Failsafe.Promise is null)
        {
            _saved = null;
            background.RunContained(Activity, () => file.ForgetAsync(saved, CancellationToken.None));
        }
    }

    public void Ask(NodeView v, Decision.AskConsent ask)
    {
        node.Apply(new ConsentAsked(v.At));
        background.Run(AskAsync(v, ask));
    }

    /// <summary>The promise binds from here on. That it was given is said when a restart cannot undo it any more.</summary>
    public void Promise(Ticket ticket, OperatorRequest.Promise asked)
    {
        var now = Instant.Now(clock); // not the view's: that may be older than the question
        var promise = new Promise(asked.To, now, now + asked.For);
        if (node.State.Failsafe.Promise is not { } last || last.Until < now)
        {
            EffectsLog.PromiseGiven(logger, promise.To, asked.For);
        }

        node.Apply(new PromiseGiven(promise));
        node.Apply(new SlotsPassed(asked.Slots));
        background.Run(ticket.FailOnExceptionAsync(background.Faults, () => SaveAsync(ticket, promise)));
    }

    private async Task AskAsync(NodeView v, Decision.AskConsent ask)
    {
        var question = FailsafeRecordWriter.Question(
            node.Identity,
            v.Settings.ApiUrl ?? node.Identity.ApiUrl,
            v.Sql() is { } sql ? SlotPositions.ToPublish(v, sql) : []
        );
        var answers = ask.Members.IsEmpty
            ? []
            : await peers.AskConsentAsync(ask.Members, question, ask.Timeout, CancellationToken.None);
        var promisedFor = (TimeSpan?)v.Settings.Ttl;
        foreach (var answer in answers)
        {
            if (answer.PromisedFor is null)
            {
                EffectsLog.ConsentRefused(logger, answer.Name, answer.Detail);
            }

            promisedFor =
                answer.PromisedFor < promisedFor ? answer.PromisedFor
                : answer.PromisedFor is null ? null
                : promisedFor;
        }

        var passed = answers
            .Where(answer => answer.Position.IsKnown)
            .Select(answer => KeyValuePair.Create(answer.Name.SlotName(), answer.Position));
        node.Report(new SlotsPassed(ImmutableDictionary<string, Lsn>.Empty.SetItems(passed))); // two names can have one slot
        node.Report(new ConsentHeard(v.At, promisedFor, Instant.Now(clock)));
    }

    private async Task SaveAsync(Ticket ticket, Promise promise)
    {
        if (!await file.SaveAsync(promise, CancellationToken.None))
        {
            ticket.Finish(503, "The promise could not be saved");
            return;
        }

        ticket.Finish(200, "Accepted");
        await KeepAsync(promise);
    }

    private async Task KeepAsync(Promise promise)
    {
        _saved = promise;
        await Task.Delay(promise.Until.WaitFrom(Instant.Now(clock)), clock);
        await file.ForgetAsync(promise, CancellationToken.None);
    }
}
