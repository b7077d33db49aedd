using System.Collections.Immutable;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Effects;

/// <summary>
/// Implements <c>failsafe_mode</c>: requests promises from the members as leader, and gives promises as a replica.
/// </summary>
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

    /// <summary>The last promise that was saved to disk; null if there is none.</summary>
    private Promise? _saved;

    /// <summary>Loads the promise of the previous agent process, which binds this process too.</summary>
    public void Adopt()
    {
        if (file.Read() is { } promise)
        {
            node.Apply(new PromiseGiven(promise));
            background.RunContained(Activity, () => KeepAsync(promise));
        }
    }

    /// <summary>
    /// Deletes a saved promise that no longer applies. Otherwise it would bind the next agent process, although this
    /// node may be the leader by then.
    /// </summary>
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

    /// <summary>
    /// Gives a promise. It takes effect immediately, but is acknowledged only after it has been saved to disk.
    /// </summary>
    public void Promise(Ticket ticket, OperatorRequest.Promise asked)
    {
        var now = Instant.Now(clock); // the view may predate the request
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
        foreach (var refusal in answers.Where(answer => answer.PromisedFor is null))
        {
            EffectsLog.ConsentRefused(logger, refusal.Name, refusal.Detail);
        }

        // The shortest promise applies, up to ttl, and only if every member gave one.
        var allPromised = answers.All(answer => answer.PromisedFor is not null);
        var promisedFor = allPromised
            ? answers.Select(answer => answer.PromisedFor).Append(v.Settings.Ttl).Min()
            : null;

        var passed = answers
            .Where(answer => answer.Position.IsKnown)
            .Select(answer => KeyValuePair.Create(answer.Name.SlotName(), answer.Position));

        // SetItems tolerates duplicates: two member names can map to the same slot name.
        node.Report(new SlotsPassed(ImmutableDictionary<string, Lsn>.Empty.SetItems(passed)));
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
